import { createHash } from "node:crypto";
import { readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { MissingFiles } from "@flotilla/client";
import { makeDirectories, syncPath } from "@flotilla/internal/node";
import { NodeError } from "../../../errors.js";
import { ifMissing } from "../../volumes/index.js";
import { workDirectory } from "../credentials.js";
import type { Layer } from "../layers.js";

/** Paths that a message or a response names. */
const NAMED_MAX = 20;

/** The file that lists the paths which a restore of some layers lacks. Each such restore has the same one. */
export class MissingList {
  readonly #file: string;

  constructor(dataDirectory: string, layers: readonly Layer[]) {
    const key = JSON.stringify(layers.map(({ id, from, to }) => [id, from, to]));
    const name = createHash("sha256").update(key).digest("hex").slice(0, 12);
    this.#file = join(workDirectory(dataDirectory), "missing", `${name}.txt`);
  }

  /** Replaces the list. It has a path on each line, as a JSON string if it needs any escape. */
  async write(paths: readonly string[]): Promise<void> {
    if (paths.length === 0) return rm(this.#file, { force: true });

    await makeDirectories(dirname(this.#file), 0o700);
    await writeFile(this.#file, paths.map((path) => `${lineOf(path)}\n`).join(""));
    await syncPath(this.#file);
    await syncPath(dirname(this.#file));
  }

  /** Returns a summary of the list, unless no path is missing. */
  async read(): Promise<MissingFiles | undefined> {
    const text = await readFile(this.#file, "utf8").catch(ifMissing(""));
    if (text === "") return undefined;

    const lines = text.slice(0, -1).split("\n");
    const paths = lines.slice(0, NAMED_MAX).map(pathOf);
    return { count: lines.length, paths, list: this.#file };
  }
}

/** Names missing files, and their list on a machine. */
export function describeMissing({ count, paths, list }: MissingFiles, machine: string): string {
  const names = paths.map(lineOf).join(", ");
  const more = count > paths.length ? ` and ${count - paths.length} more` : "";
  return `${names}${more} (listed in ${list} on ${machine})`;
}

/** Returns the error of a restore that may not skip damaged files. */
export function damageError(missing: MissingFiles, machine: string): NodeError {
  const message = `these files are damaged in the backup: ${describeMissing(missing, machine)}`;
  return new NodeError("failed", message, {
    hint: "add --skip-damaged to restore all other files",
  });
}

function lineOf(path: string): string {
  if (!/["\\\p{Cc}]/u.test(path)) return path;
  const escaped = (control: string): string => `\\u00${control.charCodeAt(0).toString(16)}`;
  // JSON leaves DEL and the C1 controls as they are.
  return JSON.stringify(path).replaceAll(/\p{Cc}/gu, escaped);
}

function pathOf(line: string): string {
  return line.startsWith('"') ? JSON.parse(line) : line;
}
