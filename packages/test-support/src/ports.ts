import { createServer } from "node:net";

/**
 * Below Linux's ephemeral range (32768–60999), so that no outgoing connection takes one meanwhile, and above the
 * demo's ports, which are fixed.
 */
const FIRST = 24_000;
const LAST = 32_000;

let next = FIRST + Math.floor(Math.random() * (LAST - FIRST));

/** `count` loopback ports that nothing listens on, and that no other call gives while this process lives. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let tries = 0; ports.length < count; tries++) {
    if (tries > LAST - FIRST) throw new Error("no free port on loopback");
    next = next >= LAST ? FIRST : next + 1;
    // A concurrent call changes `next`.
    const port = next;
    // In this order: to look whether one is free takes it for a moment.
    if ((await reserve(port)) && (await isFree(port))) ports.push(port);
  }
  return ports;
}

/**
 * Keeps a port from the other processes that look for one, also while what is to listen there starts, or starts again:
 * by a socket of that name, which ends with this process. False where another one has it.
 */
function reserve(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    // Only Linux has names that are no files: elsewhere nothing is kept.
    server.once("error", ({ code }: NodeJS.ErrnoException) => resolve(code !== "EADDRINUSE"));
    server.listen(`\0flotilla-port-${port}`, () => resolve(true)).unref();
  });
}

export function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
