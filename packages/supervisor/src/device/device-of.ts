import { existsSync } from "node:fs";
import { type UnitModel, unitNameOfPath } from "@flotilla/units";
import { isBind, isBoundToDevice } from "../mount/mount-options.js";

/** The dependency of a mount or swap on its backing device. */
export interface BackingDevice {
  readonly unit: string;
  readonly relation: "requires" | "bindsTo";
}

/** True for a path under /dev or /sys. */
export function isDevicePath(path: string): boolean {
  return /^\/(?:dev|sys)\/./.test(path);
}

/** As in systemd, units wait for devices only if udev runs. Most containers have no udev. */
export function hasUdev(): boolean {
  return existsSync("/run/udev/control");
}

/** Placeholders for the root file system, which are not devices. */
const NO_DEVICES: ReadonlySet<string> = new Set(["/dev/root", "/dev/nfs"]);

/** "Implicit Dependencies" of systemd.mount(5) and systemd.swap(5). */
export function backingDevice({ mount, swap }: UnitModel): BackingDevice | undefined {
  const path = swap?.what ?? mount?.what ?? "";
  if (!isDevicePath(path) || NO_DEVICES.has(path)) return undefined;
  if (mount && (isBind(mount) || mount.where === "/")) return undefined;
  const isBound = mount !== undefined && isBoundToDevice(mount);
  return { unit: unitNameOfPath(path, "device"), relation: isBound ? "bindsTo" : "requires" };
}
