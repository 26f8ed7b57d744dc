import { ContainerError } from "../errors.js";
import type { ListenerSpec } from "../runtime.js";

/** Level and number of options, the same on x86-64, arm64 and riscv64; `fcntl` for those of a FIFO. */
const OPTIONS: Readonly<Record<string, string>> = {
  SO_BROADCAST: "1 6",
  SO_SNDBUF: "1 7",
  SO_RCVBUF: "1 8",
  SO_KEEPALIVE: "1 9",
  SO_PRIORITY: "1 12",
  SO_REUSEPORT: "1 15",
  SO_PASSCRED: "1 16",
  SO_BINDTODEVICE: "1 25",
  SO_TIMESTAMP: "1 29",
  SO_SNDBUFFORCE: "1 32",
  SO_RCVBUFFORCE: "1 33",
  SO_PASSSEC: "1 34",
  SO_TIMESTAMPNS: "1 35",
  SO_MARK: "1 36",
  IP_TOS: "0 1",
  IP_TTL: "0 2",
  IP_PKTINFO: "0 8",
  IP_FREEBIND: "0 15",
  IP_TRANSPARENT: "0 19",
  IPV6_UNICAST_HOPS: "41 16",
  IPV6_V6ONLY: "41 26",
  IPV6_RECVPKTINFO: "41 49",
  IPV6_TRANSPARENT: "41 75",
  IPV6_FREEBIND: "41 78",
  TCP_NODELAY: "6 1",
  TCP_KEEPIDLE: "6 4",
  TCP_KEEPINTVL: "6 5",
  TCP_KEEPCNT: "6 6",
  TCP_DEFER_ACCEPT: "6 9",
  TCP_CONGESTION: "6 13",
  SCTP_NODELAY: "132 3",
  NETLINK_PKTINFO: "270 3",
  F_SETPIPE_SZ: "fcntl 1031",
};

const PROTOCOLS = { sctp: 132, udplite: 136 } as const;

/** The helper's `listen` settings. Throws "invalid-argument". */
export function listenerSettings(spec: ListenerSpec): string[] {
  const { type, address, mode = 0o666, backlog = 4096, protocol, queue } = spec;
  const settings = ["type", type, "family", address.family];
  const optional: [string, string | number | undefined][] = [
    ["mode", mode],
    ["backlog", backlog],
    ...placeOf(address),
    ["protocol", protocol && PROTOCOLS[protocol]],
    ["writable", spec.writable ? 1 : undefined],
    ["queue", queue && `${queue.messages} ${queue.messageBytes}`],
    ["namespace", spec.networkNamespace],
  ];
  for (const [key, value] of optional) {
    if (value !== undefined) settings.push(key, String(value));
  }
  for (const [name, value] of Object.entries(spec.options ?? {})) {
    if (!Object.hasOwn(OPTIONS, name)) {
      throw new ContainerError("invalid-argument", `unknown socket option ${name}`);
    }
    settings.push("option", `${name} ${OPTIONS[name]} ${value}`);
  }
  return settings;
}

function placeOf(address: ListenerSpec["address"]): [string, string | number][] {
  switch (address.family) {
    case "unix":
      return [["host", address.path]];
    case "netlink":
      return [
        ["protocol", address.protocol],
        ["port", address.groups],
      ];
    default: {
      const host = address.family === "vsock" ? address.cid : address.host;
      return [
        ["host", host],
        ["port", address.port],
      ];
    }
  }
}
