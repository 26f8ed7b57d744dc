import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { hasClients } from "./tcp-sockets.js";

/** The longest wait for a request of ingress whose response has not begun. */
const UNANSWERED_MS = 15_000;
/** The longest wait for other activity, which may be a WebSocket or a blocking read that never ends. */
const ACTIVE_MS = 5_000;
/** An older query without an answer is taken for a blocking read, such as BLPOP. */
const QUERY_AGE_MS_MAX = 10_000;
/** A response through ingress that was silent for this long is taken for an idle stream. */
const STREAM_GAP_MS = 1_500;
/** The length of `HTTP/1.1 100 Continue`, which is no response yet. */
const CONTINUE_BYTES = 25;
const POLL_MS = 200;

/** The kernel's counters of a connection that a server has accepted. */
export interface Connection {
  readonly port: number;
  readonly peer: string;
  readonly receivedBytes: number;
  readonly sentBytes: number;
  /** Written by the server, and not acknowledged yet. */
  readonly queuedBytes: number;
  readonly sinceReceivedMs: number;
  readonly sinceSentMs: number;
}

/** A unit's main process, and the TCP ports on which it accepts clients. */
export interface Server {
  readonly pid: number;
  readonly ports: readonly number[];
  readonly ingressPorts: readonly number[];
}

/**
 * Waits until a server has answered the requests that it has now. It knows no protocol, and judges by
 * the traffic of each connection, so that idle pools and WebSockets delay no stop.
 */
export async function finishRequests(server: Server): Promise<void> {
  if (server.ports.length === 0 || !(await hasClients(server.pid))) return;
  const beganMs = performance.now();
  let awaited: Map<string, Connection> | undefined;
  for (;;) {
    const connections = await connectionsOf(server);
    const waitedMs = performance.now() - beganMs;
    const busy = connections.filter((connection) => {
      if (server.ingressPorts.includes(connection.port)) return isServing(connection, waitedMs);
      const earlier = awaited === undefined ? connection : awaited.get(connection.peer);
      // A pool sends one query after another, so only the present one is waited for.
      const isSameQuery = earlier?.sentBytes === connection.sentBytes;
      return waitedMs < ACTIVE_MS && isSameQuery && owesAnswer(connection);
    });
    if (busy.length === 0) return;
    awaited = new Map(busy.map((connection) => [connection.peer, connection]));
    await sleep(POLL_MS);
  }
}

/** Tells whether a connection to a port of ingress is still worth waiting for. */
export function isServing(connection: Connection, waitedMs: number): boolean {
  const { receivedBytes, sentBytes, queuedBytes, sinceSentMs } = connection;
  if (receivedBytes === 0) return false;
  if (sentBytes <= CONTINUE_BYTES) return waitedMs < UNANSWERED_MS;
  const isSending = queuedBytes > 0 || sinceSentMs < STREAM_GAP_MS;
  return waitedMs < ACTIVE_MS && (isSending || owesAnswer(connection));
}

function owesAnswer(connection: Connection): boolean {
  const { receivedBytes, sentBytes, sinceReceivedMs, sinceSentMs } = connection;
  const hasLastWord = sentBytes > 0 && sinceSentMs <= sinceReceivedMs;
  return receivedBytes > 0 && !hasLastWord && sinceReceivedMs < QUERY_AGE_MS_MAX;
}

/** Returns none if the process has exited, or `ss` cannot run. */
async function connectionsOf({ pid, ports }: Server): Promise<Connection[]> {
  const filter = ports.map((port) => `sport = :${port}`).join(" or ");
  const list = ["ss", "-HOtni", "state", "established", `( ${filter} )`];
  const limits = { timeout: ACTIVE_MS, maxBuffer: 8 * 2 ** 20 };
  try {
    const { stdout } = await promisify(execFile)("nsenter", [`-t${pid}`, "-n", ...list], limits);
    return stdout.split("\n").filter(Boolean).map(readConnection);
  } catch {
    return [];
  }
}

function readConnection(line: string): Connection {
  const [, queued, local = "", peer = "", ...details] = line.trim().split(/\s+/);
  // ss leaves out the counters that are zero.
  const counter = (name: string): number =>
    Number(details.find((word) => word.startsWith(`${name}:`))?.slice(name.length + 1) ?? 0);
  return {
    port: Number(local.slice(local.lastIndexOf(":") + 1)),
    peer,
    receivedBytes: counter("bytes_received"),
    sentBytes: counter("bytes_sent"),
    queuedBytes: Number(queued),
    sinceReceivedMs: counter("lastrcv"),
    sinceSentMs: counter("lastsnd"),
  };
}
