import type { MountSection } from "@flotilla/units";
import type { UnitSettings } from "../settings/unit-settings.js";
import { passedOptions } from "./mount-options.js";

const MOUNT = "/bin/mount";
export const UMOUNT = "/bin/umount";

/** The util-linux operations that a mount unit runs. */
export type MountCommand = "mount" | "remount" | "umount";

/** mount(8) and umount(8) with the arguments that systemd gives them. */
export function commandLine(
  command: MountCommand,
  mount: MountSection,
  settings: UnitSettings,
): readonly string[] {
  return command === "umount" ? umountArguments(mount) : mountArguments(command, mount, settings);
}

function mountArguments(
  command: "mount" | "remount",
  mount: MountSection,
  settings: UnitSettings,
): readonly string[] {
  const { what, where, type } = mount;
  const options = [...(command === "remount" ? ["remount"] : []), ...passedOptions(mount)];
  return [
    MOUNT,
    what,
    where,
    ...(settings.flag("Mount", "SloppyOptions") ? ["-s"] : []),
    ...(settings.flag("Mount", "ReadWriteOnly") ? ["-w"] : []),
    ...(type === undefined ? [] : ["-t", type]),
    ...(options.length === 0 ? [] : ["-o", options.join(",")]),
  ];
}

function umountArguments({ where, lazyUnmount, forceUnmount }: MountSection): readonly string[] {
  return [UMOUNT, where, "-c", ...(lazyUnmount ? ["-l"] : []), ...(forceUnmount ? ["-f"] : [])];
}
