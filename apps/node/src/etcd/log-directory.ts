import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  rmdirSync,
  symlinkSync,
} from "node:fs";
import { join, resolve } from "node:path";
import { etcdDatabase, type MemberOptions } from "@flotilla/kv";
import { wasStarted } from "./config.js";
import { UsageError } from "./flags/spec.js";

/** The subdirectory to use if the log directory already contains etcd's own log. */
const SUBDIRECTORY = "flotilla";

/**
 * Implements etcd's `--wal-dir`, which puts a member's log on another disk. A new member starts
 * from the data that `etcdctl snapshot restore` wrote with the same flag. Rejects with
 * {@link UsageError} or KvError, without having changed anything.
 */
export async function withLogIn(
  logDirectory: string,
  options: MemberOptions,
): Promise<MemberOptions> {
  const { storage, initialClusterState: _, ...rest } = options;
  if (storage === undefined || storage === "memory") return options;
  const { directory } = storage;
  const restore = wasStarted(directory) ? null : await etcdDatabase(directory, logDirectory);
  placeLog(directory, logDirectory);
  return restore === null ? options : { ...rest, storage, restore };
}

/**
 * Links the log into the data directory, so that the member finds it even if the flag is later
 * omitted.
 */
function placeLog(dataDirectory: string, logDirectory: string): void {
  const place = join(dataDirectory, "log");
  const given = resolve(logDirectory);
  const beside = join(given, SUBDIRECTORY);
  const found = lstatSync(place, { throwIfNoEntry: false });
  if (found?.isSymbolicLink() === true) {
    if ([given, beside].includes(resolve(dataDirectory, readlinkSync(place)))) return;
    throw new UsageError(
      `-wal-dir: the log of ${dataDirectory} is already in ${readlinkSync(place)}`,
    );
  }
  const target = holdsEtcdLog(given) ? beside : given;
  if (found !== undefined) {
    if (readdirSync(place).length > 0) {
      const hint = `stop the member, and move ${place} to ${target}`;
      throw new UsageError(`-wal-dir: ${dataDirectory} already contains a log; ${hint}`);
    }
    rmdirSync(place);
  }
  mkdirSync(target, { recursive: true, mode: 0o700 });
  mkdirSync(dataDirectory, { recursive: true, mode: 0o700 });
  symlinkSync(target, place);
}

function holdsEtcdLog(directory: string): boolean {
  return existsSync(directory) && readdirSync(directory).some((name) => /-.*\.wal$/.test(name));
}
