import { RaftError } from "../../index.js";
import { type Disk, namesIn, readAll, writeAll } from "../disk/disk.js";

/*
 * Atomic replacement of all files in a member's directory. The new files are staged in `recovery`.
 * Writing `recovery.json`, which lists them, is the commit point. They are then moved into place. A
 * crash before the commit point leaves the old files intact. After it, the next start finishes the
 * remaining steps, which are idempotent.
 */

const FOLDERS = ["snapshots", "log"] as const;
const PLAN = "recovery.json";

/** Names of the new files, by folder. */
type Plan = Readonly<Record<(typeof FOLDERS)[number], readonly string[]>>;

/** Returns the staging directory for the new `log` and `snapshots`. */
export function stagedFolder(directory: string): string {
  return `${directory}/recovery`;
}

/** True if a replacement is committed but not finished. */
export async function isReplacing(disk: Disk, directory: string): Promise<boolean> {
  return ((await namesIn(disk, directory)) ?? []).includes(PLAN);
}

/** Replaces the old files with the staged ones, which must already be durable. */
export async function replaceFiles(disk: Disk, directory: string): Promise<void> {
  const staged = stagedFolder(directory);
  const plan: Plan = {
    snapshots: (await namesIn(disk, `${staged}/snapshots`)) ?? [],
    log: (await namesIn(disk, `${staged}/log`)) ?? [],
  };
  const draft = `${directory}/recovery.tmp`;
  await disk.remove(draft);
  const file = await disk.open(draft, "create");
  try {
    await writeAll(file, new TextEncoder().encode(JSON.stringify(plan)), 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(draft, `${directory}/${PLAN}`);
  await disk.syncDirectory(directory);
  await finishReplacement(disk, directory);
}

/** Finishes a committed replacement, or discards an uncommitted one. Call before opening files. */
export async function finishReplacement(disk: Disk, directory: string): Promise<void> {
  const staged = stagedFolder(directory);
  if (!(await isReplacing(disk, directory))) {
    await discardStaged(disk, directory);
    return;
  }
  const plan = await readPlan(disk, `${directory}/${PLAN}`);
  // The plan's writer may have been killed before syncing. Make it durable before acting on it.
  await disk.syncDirectory(directory);
  for (const folder of FOLDERS) {
    await disk.makeDirectory(`${directory}/${folder}`);
    const waiting = (await namesIn(disk, `${staged}/${folder}`)) ?? [];
    for (const name of plan[folder]) {
      if (!waiting.includes(name)) continue;
      await disk.rename(`${staged}/${folder}/${name}`, `${directory}/${folder}/${name}`);
    }
    for (const name of await disk.list(`${directory}/${folder}`)) {
      if (!plan[folder].includes(name)) await disk.remove(`${directory}/${folder}/${name}`);
    }
    await disk.syncDirectory(`${directory}/${folder}`);
  }
  await discardStaged(disk, directory);
  await disk.remove(`${directory}/${PLAN}`);
  await disk.syncDirectory(directory);
}

/** Removes the staging directory and its files. */
export async function discardStaged(disk: Disk, directory: string): Promise<void> {
  const staged = stagedFolder(directory);
  for (const folder of FOLDERS) {
    const names = await namesIn(disk, `${staged}/${folder}`);
    for (const name of names ?? []) await disk.remove(`${staged}/${folder}/${name}`);
    if (names) await disk.removeDirectory?.(`${staged}/${folder}`);
  }
  await disk.removeDirectory?.(staged);
}

async function readPlan(disk: Disk, path: string): Promise<Plan> {
  const file = await disk.open(path, "read");
  try {
    const bytes = new Uint8Array(await file.size());
    await readAll(file, bytes, 0);
    return parsePlan(JSON.parse(new TextDecoder().decode(bytes)));
  } catch (cause) {
    throw new RaftError("corrupt", `${path}: offset 0: invalid file list`, { cause });
  } finally {
    await file.close();
  }
}

function parsePlan(value: Partial<Record<keyof Plan, unknown>>): Plan {
  const names = (list: unknown): string[] => {
    if (Array.isArray(list) && list.every((name) => typeof name === "string")) return list;
    throw new TypeError("expected names");
  };
  return { snapshots: names(value.snapshots), log: names(value.log) };
}
