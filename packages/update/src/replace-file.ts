import { rename, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { syncPath } from "@flotilla/internal/node";

/** Writes a file atomically and durably. */
export async function replaceFile(path: string, text: string, mode = 0o644): Promise<void> {
  await writeFile(`${path}.new`, text, { mode });
  await syncPath(`${path}.new`);
  await rename(`${path}.new`, path);
  await syncPath(dirname(path));
}
