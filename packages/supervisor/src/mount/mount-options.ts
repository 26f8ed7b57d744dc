import type { MountSection } from "@flotilla/units";

/** File systems that need the network, as systemd knows them. */
const OF_NETWORK: ReadonlySet<string> = new Set(
  `afs ceph cifs smb3 smbfs sshfs ncpfs ncp nfs nfs4 gfs gfs2 glusterfs pvfs2 ocfs2 lustre davfs`.split(
    " ",
  ),
);

/** fstab(5) options that systemd handles itself and does not pass to mount(8). */
const OWN: ReadonlySet<string> = new Set(["nofail", "noauto", "auto"]);

function optionsOf({ options = "" }: MountSection): readonly string[] {
  return options.split(",").filter((option) => option !== "");
}

/** Returns the options for `mount -o`. */
export function passedOptions(mount: MountSection): readonly string[] {
  return optionsOf(mount).filter((option) => !OWN.has(option));
}

export function isBind(mount: MountSection): boolean {
  return hasOption(mount, "bind", "rbind") || /^r?bind$/.test(mount.type ?? "");
}

export function isNetworkMount(mount: MountSection): boolean {
  return hasOption(mount, "_netdev") || OF_NETWORK.has((mount.type ?? "").replace(/^fuse\./, ""));
}

/** Returns the local path that the mount's source needs, or undefined for a remote or named one. */
export function sourcePath(mount: MountSection): string | undefined {
  const isLocal = isBind(mount) || hasOption(mount, "loop") || !isNetworkMount(mount);
  return isLocal && mount.what.startsWith("/") ? mount.what : undefined;
}

/** True if the mount stops when its device disappears, whatever state it is in. */
export function isBoundToDevice(mount: MountSection): boolean {
  return hasOption(mount, "x-systemd.device-bound");
}

/** True with `nofail`: boot does not wait for the mount. */
export function mayFail(mount: MountSection): boolean {
  return hasOption(mount, "nofail");
}

function hasOption(mount: MountSection, ...names: readonly string[]): boolean {
  return optionsOf(mount).some((option) => names.includes(option));
}
