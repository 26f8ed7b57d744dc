import type { ListenerSpec } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { Place } from "./listen-address.js";

type Options = NonNullable<ListenerSpec["options"]>;
type Family = Place["address"]["family"];

/** The ip(7) values of the IPTOS= keywords. */
const TYPES_OF_SERVICE: Readonly<Record<string, number>> = {
  "low-delay": 16,
  throughput: 8,
  reliability: 4,
  "low-cost": 2,
};
const INT_MAX = 0x7fff_ffff;

/**
 * Returns the socket options in systemd's order, since one can override another. Options that do
 * not apply to the socket are included too; the kernel refuses them.
 */
export function optionsOf(settings: UnitSettings, { type, address }: Place): Options {
  if (type === "fifo") return given({ F_SETPIPE_SZ: sizeOf(settings, "PipeSize") });
  if (type === "special" || type === "queue") return {};
  const { family } = address;
  const isInternet = family === "inet" || family === "inet6";
  return given({
    ...(isInternet && bindingOptions(settings, family)),
    ...connectionOptions(settings, family),
  });
}

/** Returns the options that affect binding. */
function bindingOptions(settings: UnitSettings, family: "inet" | "inet6"): Wanted {
  const isSix = family === "inet6";
  const only = settings.typed<string>("Socket", ["BindIPv6Only"]).at(-1) ?? "default";
  const device = settings.typed<string>("Socket", ["BindToDevice"]).at(-1);
  return {
    IPV6_V6ONLY: isSix && only !== "default" ? Number(only === "ipv6-only") : undefined,
    SO_BINDTODEVICE: device === "*" ? undefined : device,
    SO_REUSEPORT: flag(settings, "ReusePort"),
    [isSix ? "IPV6_FREEBIND" : "IP_FREEBIND"]: flag(settings, "FreeBind"),
    [isSix ? "IPV6_TRANSPARENT" : "IP_TRANSPARENT"]: flag(settings, "Transparent"),
  };
}

/** Returns the options that also apply to accepted connections. */
function connectionOptions(settings: UnitSettings, family: Family): Wanted {
  const isSctp = settings.last("Socket", "SocketProtocol") === "sctp";
  const stamps = settings.typed<string>("Socket", ["Timestamping"]).at(-1) ?? "off";
  const receives = sizeOf(settings, "ReceiveBuffer");
  const sends = sizeOf(settings, "SendBuffer");
  return {
    SO_KEEPALIVE: flag(settings, "KeepAlive"),
    TCP_KEEPIDLE: secondsOf(settings, "KeepAliveTimeSec"),
    TCP_KEEPINTVL: secondsOf(settings, "KeepAliveIntervalSec"),
    TCP_KEEPCNT: sizeOf(settings, "KeepAliveProbes"),
    TCP_DEFER_ACCEPT: secondsOf(settings, "DeferAcceptSec"),
    [isSctp ? "SCTP_NODELAY" : "TCP_NODELAY"]: flag(settings, "NoDelay"),
    SO_BROADCAST: flag(settings, "Broadcast"),
    SO_PASSCRED: flag(settings, "PassCredentials"),
    SO_PASSSEC: flag(settings, "PassSecurity"),
    [PACKET_INFO[family]]: flag(settings, "PassPacketInfo"),
    [stamps === "ns" ? "SO_TIMESTAMPNS" : "SO_TIMESTAMP"]: stamps === "off" ? undefined : 1,
    SO_PRIORITY: numberOf(settings, "Priority"),
    // The FORCE variants can exceed the net.core limits.
    SO_RCVBUF: receives,
    SO_RCVBUFFORCE: receives,
    SO_SNDBUF: sends,
    SO_SNDBUFFORCE: sends,
    SO_MARK: numberOf(settings, "Mark"),
    IP_TOS: typeOfService(settings),
    [family === "inet6" ? "IPV6_UNICAST_HOPS" : "IP_TTL"]: numberOf(settings, "IPTTL"),
    TCP_CONGESTION: settings.last("Socket", "TCPCongestion"),
  };
}

const PACKET_INFO: Readonly<Record<Family, string>> = {
  inet: "IP_PKTINFO",
  inet6: "IPV6_RECVPKTINFO",
  netlink: "NETLINK_PKTINFO",
  // Neither family has such an option.
  unix: "IP_PKTINFO",
  vsock: "IP_PKTINFO",
};

type Wanted = Readonly<Record<string, number | string | undefined>>;

function given(wanted: Wanted): Options {
  const entries = Object.entries(wanted).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Options;
}

function flag(settings: UnitSettings, key: string): 1 | undefined {
  return settings.flag("Socket", key) ? 1 : undefined;
}

/** Negative ones leave the kernel's own value. */
function numberOf(settings: UnitSettings, key: string): number | undefined {
  const value = settings.typed<number>("Socket", [key]).at(-1);
  return value === undefined || value < 0 ? undefined : Math.min(value, INT_MAX);
}

/** 0 leaves the kernel's own value, too. */
function sizeOf(settings: UnitSettings, key: string): number | undefined {
  return numberOf(settings, key) || undefined;
}

function secondsOf(settings: UnitSettings, key: string): number | undefined {
  const ms = sizeOf(settings, key);
  return ms === undefined ? undefined : Math.floor(ms / 1000);
}

function typeOfService(settings: UnitSettings): number | undefined {
  const value = settings.typed<string>("Socket", ["IPTOS"]).at(-1);
  return value === undefined ? undefined : (TYPES_OF_SERVICE[value] ?? Number(value));
}
