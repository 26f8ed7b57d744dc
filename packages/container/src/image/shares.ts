import { isIP } from "node:net";
import { join, resolve } from "node:path";
import { unescape as percentDecode } from "node:querystring";
import { isWithin } from "@flotilla/internal";
import type { Step } from "../oci/steps.js";
import type { ContainerMount } from "../runtime.js";
import type { Bundle, ContainerState } from "./bundle.js";

export type Share = Extract<ContainerMount, { kind: "share" }>;

/** The options that mount(2) takes as flags: the bit, the option that sets it, and the one that clears it. */
const FLAGS: readonly (readonly [bit: number, set: string, clear?: string])[] = [
  [0, "defaults"],
  [0x1, "ro", "rw"],
  [0x2, "nosuid", "suid"],
  [0x4, "nodev", "dev"],
  [0x8, "noexec", "exec"],
  [0x10, "sync", "async"],
  [0x40, "mand", "nomand"],
  [0x80, "dirsync"],
  [0x400, "noatime", "atime"],
  [0x800, "nodiratime", "diratime"],
  [0x1000, "bind"],
  [0x20_0000, "relatime", "norelatime"],
  [0x100_0000, "strictatime", "nostrictatime"],
];
const READ_ONLY = 0x1;

/** The arguments of mount(2) for a share. */
export interface MountCall {
  readonly flags: number;
  /** The file system's own options, without the server's address. */
  readonly data: string;
  /** The server's name or address. Empty if the share names none. */
  readonly server: string;
}

/** Splits a share's options as Docker does. The kernel needs the server as an address, in `addr=`. */
export function mountCall({ source, options = "" }: Share): MountCall {
  let flags = 0;
  const [, ofCifs, ofNfs] = /^[/\\]{2}([^/\\]+)|^(\[.+\]|[^:/]+):\//.exec(source) ?? [];
  let server = ofCifs ?? ofNfs ?? "";
  const data: string[] = [];
  // Empty options stay: CIFS writes a comma in a password as two.
  for (const option of options.split(",")) {
    const flag = FLAGS.find(([, set, clear]) => option === set || option === clear);
    if (flag !== undefined) flags = option === flag[1] ? flags | flag[0] : flags & ~flag[0];
    else if (/^(?:addr|ip)=/.test(option)) server = option.slice(option.indexOf("=") + 1);
    else data.push(option);
  }
  return { flags, data: data.join(","), server: server.replace(/^\[(.*)\]$/, "$1") };
}

/** Docker reads a CIFS device as a URL only if it looks up the host name in it. `%20` is then a space. */
export function deviceOf({ type, source, options = "" }: Share): string {
  const [, host] = /^\/\/([^/]+)/.exec(source) ?? [];
  const hasAddress = options.split(",").some((option) => option.startsWith("addr="));
  const isLookedUp = host !== undefined && isIP(host) === 0 && !hasAddress;
  return type === "cifs" && isLookedUp ? percentDecode(source) : source;
}

/**
 * Returns the steps that mount a share at `name` in the staging directory. `mount` must run in the host's
 * network. `populate` copies `content`, a directory of the container's root, once that is mounted.
 */
export function shareSteps(
  bundle: Bundle,
  share: Share,
  name: string,
  content: string | undefined,
): { readonly mount: Step; readonly populate: readonly Step[] } {
  const { flags, data, server } = mountCall(share);
  // Every user of the host can read a process's arguments.
  const file = bundle.writeMounted(`options-${name}`, data, 0, 0o600);
  const copies = content !== undefined && share.populate && (flags & READ_ONLY) === 0;
  return {
    mount: ["share", name, share.type, deviceOf(share), String(flags), server, file],
    populate: copies ? [["populate", join("root", content), name, share.source]] : [],
  };
}

/** Tells whether a path of a running container is on a share, which this process must not touch. */
export function isOnShare({ shares = [] }: ContainerState, path: string): boolean {
  return shares.some((share) => isWithin(resolve(path), share));
}
