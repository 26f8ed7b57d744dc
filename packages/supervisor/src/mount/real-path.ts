import { realpath } from "node:fs/promises";

/** Throws for a path with a link in it: what is mounted there would be known by another name. */
export async function assertRealPath(path: string): Promise<void> {
  const real = await realpath(path).catch(() => path);
  if (real !== path) throw new Error(`${path} is a symbolic link to ${real}`);
}
