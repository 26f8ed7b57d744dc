// Sends ten writes a second to the addresses in its arguments, in turn, until its input ends.
// It prints each outcome as a line of JSON. No write waits for another, and none is sent twice.
// With --long, it also keeps the long connections open, and prints their events.
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { parseArgs } from "node:util";
import { keepOpen, LONG_KINDS } from "./long-connections.js";
import { HOST_NAME, UPLOAD_BYTES, type Write } from "./writes.js";

const INTERVAL_MS = 100;
const CONNECT_MS = 1_000;
const RESPONSE_MS = 60_000;

const { values, positionals: servers } = parseArgs({
  options: { long: { type: "boolean" } },
  allowPositionals: true,
});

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

for (const kind of values.long ? LONG_KINDS : []) {
  keepOpen(kind, [...servers], (event) => console.log(JSON.stringify(event)));
}

const writes: Promise<void>[] = [];
const timer = setInterval(() => writes.push(writeOnce()), INTERVAL_MS);
await once(process.stdin.resume(), "end");
clearInterval(timer);
await Promise.all(writes);
// The long connections would keep the process alive.
process.stdout.write("", () => process.exit());
