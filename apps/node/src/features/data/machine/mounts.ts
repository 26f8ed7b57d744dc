import { readFile } from "node:fs/promises";
import { isWithin } from "../places.js";

/** Returns the mount points at and below a real path. */
export async function mountsWithin(path: string): Promise<string[]> {
  const decode = (_: string, octal: string): string =>
    String.fromCharCode(Number.parseInt(octal, 8));
  return (await readFile("/proc/self/mountinfo", "utf8"))
    .split("\n")
    .map((line) => (line.split(" ")[4] ?? "").replaceAll(/\\(\d{3})/g, decode))
    .filter((mount) => mount !== "" && isWithin(mount, path));
}
