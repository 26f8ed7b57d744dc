import { lstatSync } from "node:fs";
import SCRIPT from "./hollow.pl?raw";
import { run } from "./programs.js";
import { bytesOf } from "./scan.js";

/** The numbers of utimensat and getxattr. */
const SYSTEM_CALLS: Partial<Record<string, readonly string[]>> = {
  x64: ["280", "191"],
  arm64: ["88", "8"],
};
const SECOND_NS = 1_000_000_000n;

/** Turns the regular files among these absolute paths into holes. Of their metadata, only the ctime changes. */
export async function hollow(paths: readonly string[]): Promise<void> {
  const numbers = SYSTEM_CALLS[process.arch];
  if (numbers === undefined) throw new Error(`${process.arch} is not supported`);

  const entries = paths.flatMap((path) => {
    const stats = lstatSync(bytesOf(path), { bigint: true });
    if (!stats.isFile() || stats.size === 0n) return [];
    // The nanoseconds are positive even before 1970.
    const nanoseconds = ((stats.mtimeNs % SECOND_NS) + SECOND_NS) % SECOND_NS;
    return `${(stats.mtimeNs - nanoseconds) / SECOND_NS} ${nanoseconds} ${path}\0`;
  });
  if (entries.length === 0) return;
  await run(["perl", "-e", SCRIPT, ...numbers], { input: bytesOf(entries.join("")) });
}
