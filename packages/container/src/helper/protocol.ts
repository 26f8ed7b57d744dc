/**
 * Frames between the daemon and `helper/spawner.pl`: a big-endian u32 length, then a list of
 * strings, each a big-endian u32 length and its bytes. The messages are described in `helper/Conversation.pm`.
 */

/** The protocol's version; the helper names its own in `ready`. */
export const PROTOCOL_VERSION = 11;

/**
 * The oldest helper that this package can use. Raising it restarts every unit on an upgrade, so put
 * new set-up steps in `helper/container.pl`, which each release runs from its own installation.
 */
export const OLDEST_HELPER_VERSION = 11;

/**
 * The optional features that a helper can announce in `ready`. The daemon has a fallback for each,
 * because an adopted helper may be older. `sigwait`: it recognizes a container's PID 1 that waits
 * for a signal in sigtimedwait, and does not kill it as one without a handler. `notify-credit`: it
 * reads only as many sd_notify messages as the daemon has allowed. `drain-at-exit`: it sends a
 * process's piped output before its exit, even without credit. `fence`: it kills a sandbox at the
 * deadline in its note. `park`: it buffers a sandbox's output on request, and takes unused output back.
 */
export type HelperFeature = "sigwait" | "notify-credit" | "drain-at-exit" | "fence" | "park";

/** Whether a daemon can use a helper. */
export type Compatibility = "compatible" | "too-old" | "too-new";

/**
 * Compares this package with a helper of `version` that serves daemons from `oldestDaemon` on. A
 * helper that does not say which daemons it serves only serves its own version.
 */
export function compatibilityWith(version: number, oldestDaemon: number = version): Compatibility {
  if (!(version >= OLDEST_HELPER_VERSION)) return "too-old";
  return oldestDaemon <= PROTOCOL_VERSION ? "compatible" : "too-new";
}

/** A frame longer than this is refused by either side: argv and environment have 2 MiB at most. */
export const FRAME_BYTES_MAX: number = 8 << 20;

/** Sends the helper a request about one object, and resolves to the values of the reply. */
export type SendRequest = (
  name: string,
  id: string,
  fields: readonly string[],
) => Promise<string[]>;

/** Encodes one message. */
export function encodeFrame(fields: readonly string[]): Buffer {
  let size = 4;
  for (const field of fields) size += 4 + Buffer.byteLength(field);
  const frame = Buffer.allocUnsafe(size);
  let at = frame.writeUInt32BE(size - 4, 0);
  for (const field of fields) {
    const written = frame.write(field, at + 4);
    frame.writeUInt32BE(written, at);
    at += 4 + written;
  }
  return frame;
}

/** Splits a stream into messages, and buffers an incomplete one for the next call. */
export class FrameReader {
  #chunks: Buffer[] = [];
  #buffered = 0;

  /** Every message completed by `chunk`. Throws RangeError on a frame over the limit. */
  push(chunk: Buffer): Buffer[][] {
    this.#chunks.push(chunk);
    this.#buffered += chunk.length;
    if (this.#buffered < 4) return [];
    const messages: Buffer[][] = [];
    const buffer = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    let at = 0;
    while (buffer.length - at >= 4) {
      const length = buffer.readUInt32BE(at);
      if (length > FRAME_BYTES_MAX) throw new RangeError(`frame of ${length} bytes`);
      if (buffer.length - at - 4 < length) break;
      messages.push(splitFields(buffer.subarray(at + 4, at + 4 + length)));
      at += 4 + length;
    }
    const rest = buffer.subarray(at);
    this.#chunks = rest.length > 0 ? [rest] : [];
    this.#buffered = rest.length;
    return messages;
  }
}

function splitFields(body: Buffer): Buffer[] {
  const fields: Buffer[] = [];
  for (let at = 0; at + 4 <= body.length;) {
    const length = body.readUInt32BE(at);
    fields.push(body.subarray(at + 4, at + 4 + length));
    at += 4 + length;
  }
  return fields;
}
