import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { conflict } from "../context.js";
import { runProgram, startProgram } from "../run-program.js";
import SCRIPT from "./freezer.sh?raw";

/** Takes read-only snapshots, given as source and destination, while the cgroups are frozen. */
export async function snapshotFrozen(
  cgroups: readonly string[],
  pairs: readonly (readonly [string, string])[],
): Promise<void> {
  const never = new AbortController().signal;
  await runProgram(["sh", "-c", SCRIPT, "sh", ...cgroups, "--", ...pairs.flat()], never);
}

/** Freezes cgroups until the returned function is called. */
export async function freezeCgroups(cgroups: readonly string[]): Promise<() => Promise<void>> {
  const never = new AbortController().signal;
  const { stdin, stdout, done } = startProgram(["sh", "-c", SCRIPT, "sh", ...cgroups, "--"], never);
  // SIGKILL skips the script's trap.
  const ended = done.catch(async (error: unknown) => {
    await Promise.allSettled(cgroups.map(thawCgroup));
    throw error;
  });
  await Promise.race([once(stdout, "data"), ended]);
  return () => {
    stdin.end();
    return ended;
  };
}

/** Returns the cgroup v2 directory of a unit's process. */
export async function cgroupOf(unit: string, pid: number): Promise<string> {
  const read = async (file: string, line: RegExp): Promise<string | undefined> =>
    line.exec(await readFile(file, "utf8"))?.[1];
  const mount = await read("/proc/self/mounts", /^\S+ (\S+) cgroup2 /m);
  const own = await read("/proc/self/cgroup", /^0::(.*)$/m);
  const path = await read(`/proc/${pid}/cgroup`, /^0::(\/.+)$/m);
  if (mount && path && !`${own}/`.startsWith(`${path}/`)) return join(mount, path);
  throw conflict(
    `cannot capture the volumes of ${unit} at one instant: it has no cgroup v2 of its own`,
    "use a machine with cgroup v2, or keep the unit's data in one volume",
  );
}

/** Thaws a unit that was frozen when an earlier daemon and its children were killed. */
export async function thaw(unit: string, pid: number): Promise<void> {
  await thawCgroup(await cgroupOf(unit, pid));
}

function thawCgroup(cgroup: string): Promise<void> {
  return writeFile(join(cgroup, "cgroup.freeze"), "0");
}
