import { readdir, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { BackupContext } from "./context.js";
import { type Access, Restic } from "./restic/restic.js";

/** The start of the IDs of all stored credentials. */
export const CREDENTIALS = "backup:";

/**
 * Returns the ID of an encrypted value. Only managers get the `owner`'s access, with the user's
 * password. A `machine` gets a second restic key, which cannot decrypt the cluster's state.
 */
export function credentialsId(version: string, holder: "owner" | "machine"): string {
  return `${CREDENTIALS}${version}/${holder}`;
}

/** Returns the directory of restic's cache and temporary files. */
export function workDirectory(dataDirectory: string): string {
  return join(resolve(dataDirectory), "backups");
}

/** Decrypts or fetches stored credentials. */
export async function readAccess(
  { secrets }: BackupContext,
  version: string,
  holder: "owner" | "machine",
  signal: AbortSignal,
): Promise<Access> {
  const value = await secrets.delivery.fetch(credentialsId(version, holder), signal);
  return JSON.parse(Buffer.from(value).toString("utf8")) as Access;
}

/** Opens the repository with stored credentials. */
export async function openRestic(
  context: BackupContext,
  version: string,
  holder: "owner" | "machine",
  signal: AbortSignal,
): Promise<Restic> {
  const access = await readAccess(context, version, holder, signal);
  return await Restic.open(access, workDirectory(context.directory.path));
}

/** Deletes the temporary files of a daemon that died. */
export async function clearScratch(dataDirectory: string): Promise<void> {
  const scratch = join(workDirectory(dataDirectory), "scratch");
  const entries = await readdir(scratch).catch(() => []);
  for (const entry of entries) await rm(join(scratch, entry), { recursive: true, force: true });
}
