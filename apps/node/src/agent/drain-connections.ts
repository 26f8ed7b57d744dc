import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

/** Time is counted in steps, so that a stall of this process does not pass for silence. */
const STEP_MS = 100;
const STEPS_MIN = 10;
const STEPS_MAX = 50;
const QUIET_STEPS = 5;

/** The local port and the state in a line of /proc/net/tcp. */
const SOCKET = /^ *\d+: \w+:(\w+) \S+ (\w+)/gm;
const LISTEN = "0A";
/** ESTABLISHED, and CLOSE_WAIT, in which the client may still wait for its response. */
const OPEN = ["01", "08"];

/** What a drain observes of a withdrawn container. */
export interface Draining {
  /** Returns the number of connections so far. */
  readonly accepted: () => Promise<number>;
  /** Tells whether a client is connected. */
  readonly hasClients: () => Promise<boolean>;
  /** Tells whether another container serves in its place. */
  readonly isReplaced: () => boolean;
}

/**
 * Waits until other machines have stopped sending connections to a container: for 1 s, and then
 * while new ones still arrive, because a busy machine updates its rules late. Published ports never
 * go quiet, so it ends after 5 s. If no container replaces this one, a late connection fails either
 * way, so only connected clients are waited for.
 */
export async function drainConnections(
  { accepted, hasClients, isReplaced }: Draining,
  pause: (ms: number) => Promise<unknown> = sleep,
): Promise<void> {
  let last = await accepted();
  for (let step = 0, quiet = 0; step < STEPS_MAX; step++) {
    if (step >= STEPS_MIN && quiet >= QUIET_STEPS) return;
    if (!isReplaced() && !(await hasClients())) return;
    await pause(STEP_MS);
    const count = await accepted();
    quiet = count === last ? quiet + 1 : 0;
    last = count;
  }
}

/** Counts the TCP connections that a process's network namespace has accepted; 0 if it has exited. */
export async function acceptedConnections(pid: number): Promise<number> {
  const text = await readFile(`/proc/${pid}/net/snmp`, "utf8").catch(() => "");
  return tcpCounter(text, "PassiveOpens");
}

/** Tells whether a process's network namespace has an open TCP connection to a port that it listens on. */
export async function hasClients(pid: number): Promise<boolean> {
  const read = (file: string): Promise<string> =>
    readFile(`/proc/${pid}/net/${file}`, "utf8").catch(() => "");
  // The kernel walks the sockets of the whole host for a listing, so the counter is read first.
  if (tcpCounter(await read("snmp"), "CurrEstab") === 0) return false;
  const sockets = [...`${await read("tcp")}${await read("tcp6")}`.matchAll(SOCKET)];
  const listening = new Set(sockets.flatMap(([, port, state]) => (state === LISTEN ? [port] : [])));
  return sockets.some(([, port, state = ""]) => OPEN.includes(state) && listening.has(port));
}

function tcpCounter(snmp: string, name: string): number {
  const [names = [], values = []] = (snmp.match(/^Tcp:.*/gm) ?? []).map((line) => line.split(" "));
  return Number(values[names.indexOf(name)] ?? 0);
}
