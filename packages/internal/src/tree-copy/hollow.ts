import { lstatSync } from "node:fs";
import SCRIPT from "./hollow.pl?raw";
import { perlCommand } from "./perl.js";
import { run } from "./programs.js";
import { bytesOf } from "./scan.js";

const SECOND_NS = 1_000_000_000n;

/** Turns the regular files among these absolute paths into holes. Of their metadata, only the ctime changes. */
export async function hollow(paths: readonly string[]): Promise<void> {
  const entries = paths.flatMap((path) => {
    const stats = lstatSync(bytesOf(path), { bigint: true });
    if (!stats.isFile() || stats.size === 0n) return [];
    // The nanoseconds are positive even before 1970.
    const nanoseconds = ((stats.mtimeNs % SECOND_NS) + SECOND_NS) % SECOND_NS;
    return `${(stats.mtimeNs - nanoseconds) / SECOND_NS} ${nanoseconds} ${path}\0`;
  });
  if (entries.length === 0) return;
  await run(perlCommand(SCRIPT, ["utimensat", "getxattr"]), { input: bytesOf(entries.join("")) });
}
