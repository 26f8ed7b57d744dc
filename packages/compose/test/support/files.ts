import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";
import { ComposeError, type LoadOptions, loadProject, type Project } from "../../src/index.js";

/** File contents by relative path. A string stands for `compose.yaml`. */
export type Files = string | Record<string, string | Uint8Array>;

/** Writes files to a directory named `shop`, which is removed after the test. */
export function writeFiles(files: Files): string {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "compose-")));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const directory = join(root, "shop");
  mkdirSync(directory);
  const all = typeof files === "string" ? { "compose.yaml": files } : files;
  for (const [name, content] of Object.entries(all)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), content);
  }
  return directory;
}

/** Loads a project from file contents. */
export function load(files: Files, options: Partial<LoadOptions> = {}): Promise<Project> {
  return loadProject({ cwd: writeFiles(files), ...options });
}

/** Returns the error for files that must be refused, with paths relative to the project. */
export async function refusal(files: Files, options: Partial<LoadOptions> = {}) {
  const cwd = writeFiles(files);
  const error = await loadProject({ cwd, ...options }).catch((caught: unknown) => caught);
  if (!ComposeError.is(error)) throw new Error("expected a ComposeError", { cause: error });
  return { code: error.code, message: error.message.replaceAll(`${cwd}/`, ""), hint: error.hint };
}
