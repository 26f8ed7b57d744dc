import { execFile } from "node:child_process";
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { makeDirectories } from "@flotilla/internal/node";
import { bootId } from "../boot-id.js";
import type { Clock } from "../clock.js";
import { UMOUNT } from "../mount/commands.js";
import type { Runtime } from "../runtime.js";
import { SWAPOFF } from "../swap/commands.js";
import { kernelTables } from "./kernel-table.js";

const FOLDER = "mounts";
/** The longest that a busy file system can delay the supervisor's start. */
const END_MS_MAX = 10_000;

interface EntryRecord {
  readonly boot: string;
  readonly where: string;
}

/** Records a mount or swap before it is made, so that a successor can undo it after a crash. */
export async function recordEntry(directory: string, unit: string, where: string): Promise<void> {
  const note: EntryRecord = { boot: bootId(), where };
  await makeDirectories(join(directory, FOLDER));
  await writeFile(join(directory, FOLDER, unit), JSON.stringify(note));
}

export async function forgetEntry(directory: string, unit: string): Promise<void> {
  await rm(join(directory, FOLDER, unit), { force: true });
}

/**
 * Removes the mounts and swaps of an earlier supervisor whose processes have ended, since their
 * units may now run on other machines. Skips the `kept` units.
 */
export async function removeStaleEntries(
  directory: string,
  kept: readonly string[],
  { clock, runtime }: { readonly clock: Clock; readonly runtime: Runtime },
): Promise<void> {
  const { mounts, automounts, swaps } = kernelTables(clock);
  const units = await readdir(join(directory, FOLDER)).catch(() => []);
  for (const unit of units.filter((name) => !kept.includes(name))) {
    const { boot, where } = parseRecord(
      await readFile(join(directory, FOLDER, unit), "utf8").catch(() => ""),
    );
    if (boot === bootId() && automounts.has(where)) {
      await removeAutomount(unit, where, runtime).catch(() => {});
    }
    const isSwap = unit.endsWith(".swap");
    const isThere = boot === bootId() && (isSwap ? swaps : mounts).has(where);
    const [program, ...rest] = isSwap ? [SWAPOFF, where] : [UMOUNT, where, "-c"];
    const ended = isThere
      ? promisify(execFile)(program, rest, { timeout: END_MS_MAX })
      : Promise.resolve();
    // On failure, keep the record for the next supervisor to retry.
    await ended.then(() => forgetEntry(directory, unit)).catch(() => {});
  }
}

/**
 * Takes over an automount and closes it, the only way to unblock its waiters. Also removes the file
 * system mounted over it.
 */
async function removeAutomount(id: string, path: string, runtime: Runtime): Promise<void> {
  const events = { wanted: () => {}, unmounted: () => {}, lost: () => {} };
  const automount = await runtime.automount?.({ id, path }, events);
  await automount?.close();
}

/** Treats a record torn by a machine crash as empty. */
function parseRecord(text: string): EntryRecord {
  try {
    return JSON.parse(text) as EntryRecord;
  } catch {
    return { boot: "", where: "" };
  }
}
