// Sends ten writes a second to the addresses in its arguments, in turn, until its input ends.
// It prints each outcome as a line of JSON. No write waits for another, and none is sent twice.
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { HOST_NAME, UPLOAD_BYTES, type Write } from "./writes.js";

const INTERVAL_MS = 100;
const CONNECT_MS = 1_000;
const RESPONSE_MS = 60_000;

const servers = process.argv.slice(2);

async function tryConnect(server: string): Promise<Socket | undefined> {
  const socket = connect(80, server);
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(CONNECT_MS) });
    return socket;
  } catch {
    socket.destroy();
    return undefined;
  }
}

/** Returns the failure, if any. */
async function post(socket: Socket, id: string): Promise<string | undefined> {
  const options = {
    method: "POST",
    createConnection: () => socket,
    signal: AbortSignal.timeout(RESPONSE_MS),
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(`http://${HOST_NAME}/orders/${id}`, options, resolve)
      .on("error", reject)
      .end(randomBytes(UPLOAD_BYTES));
  });
  const body = await text(response);
  return response.statusCode === 201 ? undefined : `${response.statusCode} ${body}`;
}

/** Like a browser, it tries the next address only if TCP does not connect. */
async function send(id: string, order: string[]): Promise<Pick<Write, "server" | "failure">> {
  for (const server of order) {
    const socket = await tryConnect(server);
    if (socket !== undefined) return { server, failure: await post(socket, id).catch(String) };
  }
  return { server: order.at(-1)!, failure: "no server accepts connections" };
}

async function writeOnce(): Promise<void> {
  servers.push(servers.shift()!);
  const id = randomUUID();
  const sentAt = new Date().toISOString();
  const beganMs = performance.now();
  const outcome = await send(id, [...servers]);
  const write: Write = { id, sentAt, waitMs: performance.now() - beganMs, ...outcome };
  console.log(JSON.stringify(write));
}

const timer = setInterval(writeOnce, INTERVAL_MS);
process.stdin.resume().on("end", () => clearInterval(timer));
