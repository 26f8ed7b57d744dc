import { open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { syncPath } from "@flotilla/internal/node";

/** Replaces a file. After a power cut, it has either its old or its new content. */
export async function replaceFile(
  path: string,
  text: string,
  { mode = 0o600, uid = -1 }: { readonly mode?: number; readonly uid?: number } = {},
): Promise<void> {
  const temporary = `${path}.new`;
  try {
    await using file = await open(temporary, "w", mode);
    await file.writeFile(text);
    await file.chmod(mode);
    await file.chown(uid, -1);
    await file.sync();
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await rename(temporary, path);
  await syncPath(dirname(path));
}
