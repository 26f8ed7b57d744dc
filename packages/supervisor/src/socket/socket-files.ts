import { chown, readlink, rm, symlink } from "node:fs/promises";
import { dirname } from "node:path";
import { makeDirectory } from "../make-directory.js";
import { findGroup, findUser } from "../service/passwd.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { nodeOf, type Place } from "./listen-address.js";

/** Applies SocketUser= and SocketGroup= to a new file. Throws for an unknown account. */
export async function chownSocketFile(path: string, settings: UnitSettings): Promise<void> {
  const user = settings.last("Socket", "SocketUser");
  const group = settings.last("Socket", "SocketGroup");
  const owner = user === undefined ? undefined : await findUser(user);
  const gid = group === undefined ? owner?.gid : await findGroup(group);
  if (user !== undefined && !owner) throw new Error(`SocketUser=${user} is not known`);
  if (group !== undefined && gid === undefined) {
    throw new Error(`SocketGroup=${group} is not known`);
  }
  // -1 leaves it as it is.
  if (owner || gid !== undefined) await chown(path, owner?.uid ?? -1, gid ?? -1);
}

/** Creates Symlinks=. Existing files are kept, unless RemoveOnStop= would remove them anyway. */
export async function makeLinks(
  path: string,
  settings: UnitSettings,
  log: (message: string) => void,
): Promise<void> {
  const mode = directoryMode(settings);
  const removes = settings.flag("Socket", "RemoveOnStop");
  for (const link of settings.words("Socket", "Symlinks")) {
    try {
      await makeDirectory(dirname(link), mode);
      if (removes) await rm(link, { force: true });
      await symlink(path, link);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== "EEXIST" || (await readlink(link).catch(() => "")) !== path) log(message);
    }
  }
}

/** RemoveOnStop=: removes the files that the unit created. */
export async function removeFiles(places: readonly Place[], settings: UnitSettings): Promise<void> {
  const files = places.flatMap((place) => nodeOf(place) ?? queueOf(place) ?? []);
  for (const path of [...files, ...settings.words("Socket", "Symlinks")]) {
    await rm(path, { force: true });
  }
}

/** Returns the path of a message queue's file (mq_overview(7)). */
function queueOf({ type, address }: Place): string | undefined {
  return type === "queue" && address.family === "unix" ? `/dev/mqueue${address.path}` : undefined;
}

export function directoryMode(settings: UnitSettings): number {
  return settings.number("Socket", "DirectoryMode", 0o755, 8);
}
