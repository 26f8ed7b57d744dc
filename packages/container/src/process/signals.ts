import { readFile } from "node:fs/promises";
import { constants } from "node:os";
import { ContainerError } from "../errors.js";
import type { ProcessExit } from "../runtime.js";

/** The kernel's first real-time signal is 32; the C library keeps two for itself. */
const SIGRTMIN = 34;
const SIGNAL_MAX = 64;

/** The number of a signal such as `SIGTERM` or `SIGRTMIN+3`. */
export function signalNumber(name: string): number {
  const number = Object.entries(constants.signals).find(([known]) => known === name)?.[1];
  if (number !== undefined) return number;
  const offset = /^SIGRTMIN(?:\+(\d{1,2}))?$/.exec(name);
  const realTime = offset === null ? undefined : SIGRTMIN + Number(offset[1] ?? 0);
  if (realTime !== undefined && realTime <= SIGNAL_MAX) return realTime;
  throw new ContainerError("invalid-argument", `${name} is not a signal`);
}

/** The name of a signal's number. */
export function signalName(number: number): string {
  // SIGIOT and SIGPOLL are second names; the first in the table is the usual one.
  const name = Object.entries(constants.signals).find(([, known]) => known === number)?.[0];
  if (name !== undefined) return name;
  return number === SIGRTMIN ? "SIGRTMIN" : `SIGRTMIN+${number - SIGRTMIN}`;
}

/** Reads a wait status as wait(2) lays it out on Linux. */
export function exitOf(status: number): ProcessExit {
  const signal = status & 0x7f;
  if (signal === 0) return { type: "exited", code: (status >> 8) & 0xff };
  return { type: "signaled", signal: signalName(signal), coreDumped: (status & 0x80) !== 0 };
}

/** Sends a signal to a process unless it has exited. */
export function sendSignal(pid: number, number: number): void {
  try {
    process.kill(pid, number);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

/**
 * Tells whether a process has a child among `members`, or handles SIGCHLD, as a shell does also
 * between two commands.
 */
export async function runsPrograms(pid: number, members: readonly number[]): Promise<boolean> {
  // It may have exited.
  const field = async (of: number, name: string): Promise<string | undefined> => {
    const status = await readFile(`/proc/${of}/status`, "utf8").catch(() => "");
    return new RegExp(`^${name}:\\s+(\\w+)$`, "m").exec(status)?.[1];
  };
  const caught = BigInt(`0x${(await field(pid, "SigCgt")) ?? 0}`);
  if ((caught >> BigInt(constants.signals.SIGCHLD - 1)) & 1n) return true;
  for (const member of members) {
    if (Number(await field(member, "PPid")) === pid) return true;
  }
  return false;
}
