import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

/** Time is counted in steps, so that a stall of this process does not pass for silence. */
const STEP_MS = 100;
const STEPS_MIN = 10;
const STEPS_MAX = 50;
const QUIET_STEPS = 5;

/**
 * Waits until other machines have stopped sending connections to a container: for 1 s, and then
 * while new ones still arrive, because a busy machine updates its rules late. Published ports never
 * go quiet, so it ends after 5 s. `accepted` returns the number of connections so far.
 */
export async function drainConnections(
  accepted: () => Promise<number>,
  pause: (ms: number) => Promise<unknown> = sleep,
): Promise<void> {
  let last = await accepted();
  for (let step = 0, quiet = 0; step < STEPS_MAX; step++) {
    if (step >= STEPS_MIN && quiet >= QUIET_STEPS) return;
    await pause(STEP_MS);
    const count = await accepted();
    quiet = count === last ? quiet + 1 : 0;
    last = count;
  }
}

/** Counts the TCP connections that a process's network namespace has accepted; 0 if it has exited. */
export async function acceptedConnections(pid: number): Promise<number> {
  const text = await readFile(`/proc/${pid}/net/snmp`, "utf8").catch(() => "");
  const [names = [], values = []] = (text.match(/^Tcp:.*/gm) ?? []).map((line) => line.split(" "));
  return Number(values[names.indexOf("PassiveOpens")] ?? 0);
}
