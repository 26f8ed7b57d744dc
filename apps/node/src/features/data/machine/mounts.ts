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

/** Tells whether one mount has both real paths, so that files can be linked from one to the other. */
export async function isSameMount(one: string, other: string): Promise<boolean> {
  const mounts = await mountsWithin("/");
  return mounts.every((mount) => isWithin(one, mount) === isWithin(other, mount));
}
