// SQLite keeps a database's latest changes in further files beside it, and replays whichever it finds there.
// So a database and its journals are only ever restored together.
import { posix } from "node:path";
import type { BackupFile } from "@flotilla/client";
import { listDirectory } from "./restic/files.js";
import type { Restic } from "./restic/restic.js";

/** The suffixes of a write-ahead log, of its index, and of a rollback journal. */
const SUFFIXES = ["-wal", "-shm", "-journal"];
const INDEX = "-shm";

/** A file of a backup that may be a database. All paths are names in its directory. */
export interface Database {
  readonly name: string;
  /** The journals that the backup has. */
  readonly saved: readonly BackupFile[];
  /** The names of the journals that the backup lacks. */
  readonly absent: readonly string[];
}

/** Looks in a snapshot for the regular file that a relative path names, or whose journal it names. */
export async function findDatabase(
  restic: Restic,
  snapshot: string,
  subpath: string,
  signal: AbortSignal,
): Promise<Database | undefined> {
  const name = posix.basename(subpath);
  const stem = withoutSuffix(name);
  const files: BackupFile[] = [];
  const collect = (file: BackupFile): void => {
    if (file.path.startsWith(stem)) files.push(file);
  };
  const directory = posix.dirname(subpath);
  await listDirectory(restic, snapshot, directory === "." ? "" : directory, collect, signal);
  return databaseAmong(files, name);
}

/** Finds a name's database among the entries of a directory. Encrypted ones have no header, so names decide. */
export function databaseAmong(files: readonly BackupFile[], given: string): Database | undefined {
  const byName = new Map(files.map((file) => [file.path, file]));
  const isFile = (name: string): boolean => byName.get(name)?.type === "file";
  if (byName.has(given) && !isFile(given)) return undefined;
  const name = [withoutSuffix(given), given].find(isFile);
  if (name === undefined) return undefined;

  const journals = SUFFIXES.map((suffix) => name + suffix);
  return {
    name,
    saved: journals.filter(isFile).flatMap((journal) => byName.get(journal) ?? []),
    absent: journals.filter((journal) => !byName.has(journal)),
  };
}

/** Lists the suffixes of the saved journals that may have changes which the database's own file lacks. */
export function suffixesInEffect({ name, saved }: Database): string[] {
  return saved
    .filter(({ bytes }) => bytes > 0)
    .map(({ path }) => path.slice(name.length))
    .filter((suffix) => suffix !== INDEX);
}

function withoutSuffix(name: string): string {
  const suffix = SUFFIXES.find((one) => name.endsWith(one));
  return suffix === undefined ? name : name.slice(0, -suffix.length);
}
