import { realpath } from "node:fs/promises";

/** Throws if a path contains a symlink: the mount table would list it under another name. */
export async function assertRealPath(path: string): Promise<void> {
  const real = await realpath(path).catch(() => path);
  if (real !== path) throw new Error(`${path} is a symbolic link to ${real}`);
}
