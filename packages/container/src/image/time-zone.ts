import { chmod, copyFile, realpath, rm, stat, symlink } from "node:fs/promises";
import { join } from "node:path";
import { resolveInRoot } from "../oci/root.js";
import { createInRoot } from "./mount-points.js";

const ZONES = "/usr/share/zoneinfo";

/** The file that holds a system's time zone. */
export const LOCAL_TIME = "/etc/localtime";

/** Returns the path of a zone's file. A machine without a zone of its own uses UTC. */
export async function zoneFile(zone: string): Promise<string> {
  if (zone !== "local") return join(ZONES, zone);
  return await realpath(LOCAL_TIME).catch(() => join(ZONES, "UTC"));
}

/**
 * Replaces /etc/localtime below `root`. It becomes a link if the image has the zone, because Java and
 * ICU take the zone's name from the link. Otherwise it is a copy of the machine's file.
 */
export async function setTimeZone(root: string, zone: string): Promise<void> {
  const file = await zoneFile(zone);
  const directory = await createInRoot(root, "/etc", "directory");
  if (/^\/(?:dev|proc|sys)(?:\/|$)/.test(directory)) {
    throw new Error(`/etc is a link to ${directory}`);
  }
  const target = join(root, directory, "localtime");
  await rm(target, { force: true });

  if (await isFile(await resolveInRoot(root, file))) {
    await symlink(file, target);
  } else if (await isFile(file)) {
    await copyFile(file, target);
    await chmod(target, 0o644);
  } else if (zone !== "local") {
    throw new Error("neither the image nor the machine has it; check its name, or install tzdata");
  }
}

async function isFile(path: string | undefined): Promise<boolean> {
  if (path === undefined) return false;
  const entry = await stat(path).catch(() => undefined);
  return entry?.isFile() === true;
}
