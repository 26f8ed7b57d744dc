import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";

/** Writes files into a directory, by default named `shop`, which is deleted after the test. */
export function folderWith(files: Record<string, string>, folder = "shop"): string {
  const root = mkdtempSync(join(tmpdir(), "flotilla-folder-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    const path = join(root, folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
  return join(root, folder);
}

/** Returns a service's file. `more` continues [Service], at line 3. */
export const service = (more = ""): string => `[Service]\nExecStart=/bin/true\n${more}\n`;
