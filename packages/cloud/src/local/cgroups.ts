import { readdir, readFile, rmdir } from "node:fs/promises";
import { join } from "node:path";

const ROOT = "/sys/fs/cgroup";

/** Removes the empty control groups of a machine that is powered off. They are not namespaced. */
export async function removeCgroups(dataDirectory: string): Promise<void> {
  const read = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");
  const id = (await read(join(dataDirectory, "machine-id"))).trim();
  if (!/^[\da-f]{32}$/.test(id)) return;
  const own = (await read("/proc/self/cgroup")).split("\n").map((line) => line.split(":")[2] ?? "");
  for (const hierarchy of [ROOT, ...(await directoriesIn(ROOT))]) {
    for (const parent of new Set(["/", ...own])) {
      const path = join(hierarchy, parent, "flotilla", id);
      await Promise.all([removeTree(path), removeTree(`${path}-build`)]);
    }
  }
}

async function removeTree(path: string): Promise<void> {
  for (const child of await directoriesIn(path)) await removeTree(child);
  await rmdir(path).catch(() => undefined);
}

async function directoriesIn(path: string): Promise<string[]> {
  const entries = await readdir(path, { withFileTypes: true }).catch(() => []);
  return entries.flatMap((entry) => (entry.isDirectory() ? [join(path, entry.name)] : []));
}
