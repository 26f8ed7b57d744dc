import { stat } from "node:fs/promises";
import type { Readable, Writable } from "node:stream";
import { splitLines } from "@flotilla/internal/node";
import * as v from "valibot";
import { NodeError } from "../../../errors.js";
import type { Job } from "../context.js";
import { LINES_MAX, type Restic, type RunOptions } from "./restic.js";
import { type Tags, tagArguments } from "./snapshots.js";

/** A snapshot that was saved. */
export interface Saved {
  readonly snapshot: string;
  readonly bytes: number;
  /** The first error, if some files could not be read. */
  readonly incomplete?: string;
}

/** What to save, and how. `label` names it in progress reports. */
export interface SaveOptions extends Job {
  readonly label: string;
  readonly tags: Tags;
  /** The snapshot whose unchanged files need not be read. */
  readonly parent?: string | undefined;
  readonly isUrgent?: boolean;
  /** Programs that are not paused may delete files meanwhile, so that is no error. */
  readonly mayVanish?: boolean;
  /** The number of files whose content only `parent` has. Unless restic skips just these, the snapshot is incomplete. */
  readonly placeholders?: number;
}

/** A backup is given up if it reads nothing for this long. */
const STALL_MS = 30 * 60_000;
/** The limit for commands that report no progress. */
export const LONG_MS: number = 48 * 3_600_000;
/** Every snapshot of files has this one directory. A single file is `data/content`. */
export const ROOT = "data";
const FILE = "data/content";
const INCOMPLETE = 3;

const Message = v.looseObject({
  percent_done: v.optional(v.number(), 0),
  bytes_done: v.optional(v.number(), 0),
  files_done: v.optional(v.number(), 0),
  files_unmodified: v.optional(v.number(), 0),
  total_bytes_processed: v.optional(v.number(), 0),
  snapshot_id: v.optional(v.string()),
});

/** Saves a directory or a file. */
export async function savePath(
  restic: Restic,
  source: string,
  options: SaveOptions & { readonly excluded?: readonly string[] },
): Promise<Saved> {
  const { tags, parent, placeholders, excluded = [] } = options;
  const entry = await stat(source);
  const isFile = !entry.isDirectory();
  const args = [
    ...tagArguments({ ...tags, ...(isFile && { file: "yes" }) }),
    ...(parent === undefined ? ["--force"] : ["--parent", parent]),
    // A placeholder keeps its inode, whereas the copy of a changed file has a new one.
    ...(placeholders === undefined ? [] : ["--ignore-ctime"]),
    ...excluded.flatMap((path) => ["--exclude", `${restic.scratch}/*/${ROOT}/${path}`]),
    ROOT,
  ];
  return save(restic, args, options, { mount: { source, entry: isFile ? FILE : ROOT } });
}

/** Returns the pattern of restic that matches only this path. */
export function escapePattern(path: string): string {
  return path.replaceAll(/[*?[\\]/g, "\\$&");
}

/** Saves a stream as the file `name`. If `write` rejects, no snapshot is made. */
export function saveStream(
  restic: Restic,
  name: string,
  write: (input: Writable) => Promise<void>,
  options: SaveOptions,
): Promise<Saved> {
  const args = [...tagArguments(options.tags), "--stdin", "--stdin-filename", name];
  return save(restic, args, options, { write });
}

/** Saves a draft of which only the tags matter. */
export async function saveNote(restic: Restic, name: string, tags: Tags, job: Job): Promise<void> {
  const write = async (input: Writable): Promise<void> => {
    input.write(name);
  };
  const { signal, report } = job;
  await saveStream(restic, name, write, { signal, report, label: name, tags });
}

async function save(
  restic: Restic,
  args: readonly string[],
  { label, signal, report, isUrgent = false, mayVanish = false, placeholders }: SaveOptions,
  source: Pick<RunOptions, "mount" | "write">,
): Promise<Saved> {
  let saved: Saved | undefined;
  let skipped = 0;
  async function read(output: Readable, touch: () => void): Promise<void> {
    let done = 0;
    for await (const line of splitLines(output)) {
      if (!line.startsWith("{")) continue;
      const message = v.parse(Message, JSON.parse(line));
      const { snapshot_id: snapshot, bytes_done, files_done, percent_done } = message;
      if (snapshot !== undefined) {
        saved = { snapshot, bytes: message.total_bytes_processed };
        skipped = message.files_unmodified;
      }
      if (bytes_done + files_done <= done) continue;
      done = bytes_done + files_done;
      touch();
      const share = source.mount ? `${Math.floor(percent_done * 100)}%, ` : "";
      const text = `${label}: ${share}${Math.round(bytes_done / 2 ** 20)} MiB read`;
      if (bytes_done >= 2 ** 20 && percent_done < 1) await report({ type: "status", text });
    }
  }
  const options = { ...source, signal, read, isUrgent, limitMs: STALL_MS, accepted: [INCOMPLETE] };
  const { status, errors } = await restic.run(["backup", "--json", ...args], options);
  if (saved === undefined) throw new NodeError("failed", "restic reported no snapshot");

  let incomplete = status === 0 ? undefined : firstReadError(errors, mayVanish);
  if (placeholders !== undefined && skipped !== placeholders) {
    incomplete ??= `the previous backup has ${skipped} of ${placeholders} unchanged files; the next one reads all files again`;
  }
  return incomplete === undefined ? saved : { ...saved, incomplete };
}

/** Returns why a backup that restic calls incomplete is so, unless only files that may vanish have done that. */
function firstReadError(errors: readonly string[], mayVanish: boolean): string | undefined {
  const causes = errors.filter((line) => !/retrying|at least one source file/.test(line));
  if (mayVanish && errors.length < LINES_MAX) {
    return causes.find((line) => !/no such file or directory/.test(line));
  }
  return causes[0] ?? "some files cannot be read";
}

/** Restores a snapshot of files into an existing directory. A single file becomes its `content`. */
export async function restoreFiles(
  restic: Restic,
  snapshot: string,
  directory: string,
  signal: AbortSignal,
  options: readonly string[] = ["--include", `/${ROOT}`],
  readErrors: RunOptions["readErrors"] = () => undefined,
): Promise<void> {
  const mount = { source: directory, entry: ROOT };
  const args = ["restore", "--no-lock", "--target", ".", ...options, snapshot];
  await restic.run(args, { signal, readErrors, mount, limitMs: LONG_MS, isUrgent: true });
}

/** Passes the file `name` of a snapshot to `read`. Rejects if the file is incomplete. */
export async function readStream(
  restic: Restic,
  snapshot: string,
  name: string,
  read: (output: Readable) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const args = ["dump", "--no-lock", "--quiet", snapshot, `/${name}`];
  await restic.run(args, { signal, read, limitMs: LONG_MS, isUrgent: true });
}

/** Returns the size of a snapshot's files, in bytes. */
export async function sizeOf(
  restic: Restic,
  snapshot: string,
  signal: AbortSignal,
): Promise<number> {
  const stats = await restic.query(["stats", snapshot], signal, STALL_MS);
  return v.parse(v.object({ total_size: v.number() }), stats).total_size;
}
