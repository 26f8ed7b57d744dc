import { existsSync, lstatSync, realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import { majorOf, minorOf } from "../device-number.js";
import { entriesOf } from "../glob.js";
import { fieldsOf } from "../table/kernel-table.js";
import { text } from "./files.js";

/** Maximum depth of stacked block devices. */
const DEPTH_MAX = 10;

/**
 * ConditionPathIsEncrypted=: true if all devices under the path's file system use dm-crypt. Throws
 * if the path does not exist.
 */
export function isEncrypted(path: string): boolean {
  const found = lstatSync(path);
  if (found.isSymbolicLink()) return false;
  const device = isBlockDevice(found.dev) ? found.dev : btrfsDevice(path);
  if (device === undefined) return false;
  return deviceIsEncrypted(`/sys/dev/block/${majorOf(device)}:${minorOf(device)}`, DEPTH_MAX);
}

function deviceIsEncrypted(device: string, depth: number): boolean {
  if (depth === 0) return false;
  if (text(join(device, "dm/uuid")).startsWith("CRYPT-")) return true;
  const below = entriesOf(join(device, "slaves"));
  return (
    below.length > 0 &&
    below.every((name) => deviceIsEncrypted(join(device, "slaves", name), depth - 1))
  );
}

/** Finds the device in the mount table, because `stat` on btrfs does not report it. */
function btrfsDevice(path: string): number | undefined {
  const real = realpathSync(path);
  const mounts = text("/proc/self/mounts")
    .split("\n")
    .map(fieldsOf)
    .filter(([, place = ""]) => real === place || real.startsWith(join(place, "/")))
    .sort(([, one = ""], [, other = ""]) => one.length - other.length);
  const [source = "", , type] = mounts.at(-1) ?? [];
  return type === "btrfs" && existsSync(source) ? statSync(source).rdev : undefined;
}

/** File systems without a block device have major number 0. */
function isBlockDevice(device: number): boolean {
  return majorOf(device) !== 0;
}
