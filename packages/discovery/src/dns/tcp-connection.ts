import type { Socket } from "node:net";

/** Over TCP, each message has a two-byte length prefix (RFC 1035, section 4.2.2). */
const LENGTH_BYTES = 2;
/** A client is disconnected when more than this many bytes wait to be sent to it. */
const UNSENT_BYTES_MAX = 256 * 1024;

/**
 * Answers a connection's queries one at a time, in order. Closes the connection on a malformed
 * message, or if the client does not read its answers. Never rejects.
 */
export async function serveConnection(
  socket: Socket,
  idleMs: number,
  respond: (message: Buffer) => Promise<Buffer | undefined>,
): Promise<void> {
  socket.setTimeout(idleMs, () => socket.destroy());
  try {
    for await (const message of readMessages(socket)) {
      const answer = await respond(message);
      if (answer === undefined || socket.writableLength > UNSENT_BYTES_MAX) break;
      writeMessage(socket, answer);
    }
  } catch {
    // The connection failed, so the error cannot be reported to the client.
  }
  socket.destroy();
}

/** Yields a connection's messages until the peer closes it. */
export async function* readMessages(socket: Socket): AsyncGenerator<Buffer> {
  let pending: Buffer = Buffer.alloc(0);
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
    while (pending.length >= LENGTH_BYTES) {
      const end = LENGTH_BYTES + pending.readUInt16BE(0);
      if (pending.length < end) break;
      yield pending.subarray(LENGTH_BYTES, end);
      pending = pending.subarray(end);
    }
  }
}

export function writeMessage(socket: Socket, message: Buffer): void {
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt16BE(message.length);
  socket.write(Buffer.concat([length, message]));
}
