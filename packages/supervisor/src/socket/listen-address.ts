import { existsSync } from "node:fs";
import type { Listener } from "@flotilla/units";
import type { ListenerSpec } from "../runtime.js";

/** Where a listener is, and of what type. */
export type Place = Pick<ListenerSpec, "type" | "address">;

const TYPES: Readonly<Partial<Record<Listener["kind"], ListenerSpec["type"]>>> = {
  stream: "stream",
  datagram: "datagram",
  "sequential-packet": "seqpacket",
  netlink: "datagram",
  fifo: "fifo",
  special: "special",
  "message-queue": "queue",
};

/** netlink(7) family numbers, by systemd's names. */
const NETLINK: Readonly<Record<string, number>> = {
  route: 0,
  firewall: 3,
  "inet-diag": 4,
  nflog: 5,
  xfrm: 6,
  selinux: 7,
  iscsi: 8,
  audit: 9,
  "fib-lookup": 10,
  connector: 11,
  netfilter: 12,
  "ip6-fw": 13,
  dnrtmsg: 14,
  "kobject-uevent": 15,
  generic: 16,
  scsitransport: 18,
  ecryptfs: 19,
  rdma: 20,
};

const ANY_CID = 0xffff_ffff;

/** Parses a Listen…= line (systemd.socket(5)). Returns undefined if it is unsupported. */
export function placeOf({ kind, address }: Listener): Place | undefined {
  const type = TYPES[kind];
  if (type === undefined) return undefined;
  if (/^[/@]/.test(address)) return { type, address: { family: "unix", path: address } };
  const at = kind === "netlink" ? netlinkAddress(address) : internetAddress(address);
  return at && { type, address: at };
}

function netlinkAddress(text: string): Place["address"] {
  const [family = "", groups] = text.trim().split(/\s+/);
  const protocol = NETLINK[family] ?? Number(family);
  return { family: "netlink", protocol, groups: Number(groups ?? 0) };
}

function internetAddress(text: string): Place["address"] | undefined {
  const vsock = /^vsock:(\d*):(\d+)$/.exec(text);
  if (vsock) {
    const cid = vsock[1] === "" ? ANY_CID : Number(vsock[1]);
    return { family: "vsock", cid, port: Number(vsock[2]) };
  }
  // The interface can follow either the address or the port.
  const six = /^\[([0-9A-Fa-f:.]+)(?:%([^\]]+))?\]:(\d+)(?:%(.+))?$/.exec(text);
  if (six) {
    const [, address, inside, port, behind] = six;
    const device = inside ?? behind;
    const host = device === undefined ? `${address}` : `${address}%${device}`;
    return { family: "inet6", host, port: Number(port) };
  }
  const [, host, port] = /^(?:([\d.]+):)?(\d+)$/.exec(text) ?? [];
  if (port === undefined || Number(port) > 65_535) return undefined;
  if (host !== undefined) return { family: "inet", host, port: Number(port) };
  // A port alone: all addresses.
  return hasIpv6()
    ? { family: "inet6", host: "::", port: Number(port) }
    : { family: "inet", host: "0.0.0.0", port: Number(port) };
}

function hasIpv6(): boolean {
  return existsSync("/proc/net/if_inet6");
}

/** Returns a listener's file system path, if it has one. */
export function nodeOf({ type, address }: Place): string | undefined {
  const isNode =
    type === "stream" || type === "datagram" || type === "seqpacket" || type === "fifo";
  const path = isNode && address.family === "unix" ? address.path : "@";
  return path.startsWith("/") ? path : undefined;
}
