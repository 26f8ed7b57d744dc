import { allInClass } from "../syntax/character-classes.js";
import { beginsWith } from "../syntax/character-codes.js";
import { ARGUMENT, AT, PERCENT, SPACE } from "../syntax/characters.js";
import type { Listener } from "../types.js";
import { parseInteger } from "../values/scalars.js";
import { isIpv4, isIpv6 } from "./address-types.js";
import { absolute, mountedPath, rewriteVarRun } from "./list-types.js";
import { type IsPlain, isPlainNumber, isPlainPath, isPlainWord } from "./plain.js";
import type { ValueContext, ValueType } from "./value-type.js";

const KINDS: Readonly<Record<string, Listener["kind"]>> = {
  ListenStream: "stream",
  ListenDatagram: "datagram",
  ListenSequentialPacket: "sequential-packet",
  ListenFIFO: "fifo",
  ListenNetlink: "netlink",
  ListenSpecial: "special",
  ListenMessageQueue: "message-queue",
  ListenUSBFunction: "usb-function",
};

const ON_PATHS: ReadonlySet<Listener["kind"]> = new Set([
  "fifo",
  "special",
  "message-queue",
  "usb-function",
]);

/**
 * ListenStream= and similar keys (systemd.socket(5)). An empty value for any of them resets all.
 */
export const listen: ValueType<readonly Listener[]> = {
  name: "listen address",
  empty: "reset",
  list: true,
  read: (value, context) => {
    const kind = KINDS[context.key] ?? "stream";
    const text = context.expand(value);
    if (text === undefined) return undefined;
    const address = ON_PATHS.has(kind)
      ? absolute(text, context)
      : socketAddress(text, kind, context);
    return address === undefined ? undefined : [{ kind, address: rewriteVarRun(address, context) }];
  },
};

const isPort = isPlainNumber(1, 65_535);

const LENGTH_MAX = 100;

const isUnixPath: IsPlain = (codes, from, to, known) => {
  // The length is not checked for a path that starts with a specifier, since it is unknown.
  if (codes[from] === PERCENT) return isPlainPath(codes, from, to, known);
  // Otherwise it depends on the expansion.
  if (codes.subarray(from, to).includes(PERCENT)) return false;
  const isSized = to - from > 1 && to - from < LENGTH_MAX;
  return isSized && isPlainPath(codes, from, to) && !beginsWith("/var/run/", codes, from, to);
};

/** An abstract socket address: `@name`. */
const isAbstract: IsPlain = (codes, from, to) =>
  codes[from] === AT &&
  to - from > 1 &&
  to - from < LENGTH_MAX &&
  allInClass(codes, from + 1, to, ARGUMENT);

/** The most common hosts: the wildcard and loopback addresses. */
const HOSTS = ["0.0.0.0:", "127.0.0.1:", "[::]:", "[::1]:"];

const isHostAndPort: IsPlain = (codes, from, to) =>
  HOSTS.some((host) => beginsWith(host, codes, from, to) && isPort(codes, from + host.length, to));

/** `listen` with a fast check for ports and Unix socket addresses. */
export const listenAtPort: ValueType<readonly Listener[]> = {
  ...listen,
  isPlain: (codes, from, to, known) =>
    isPort(codes, from, to) ||
    isUnixPath(codes, from, to, known) ||
    isAbstract(codes, from, to) ||
    isHostAndPort(codes, from, to),
};

/** A netlink family name with an optional group. */
const isPlainNetlink: IsPlain = (codes, from, to) => {
  let end = from;
  while (end < to && codes[end] !== SPACE) end++;
  return isFamily(codes, from, end) && (end === to || isGroup(codes, end + 1, to));
};

const isGroup = isPlainNumber(0, 999_999_999);

/** `listen` with a fast check for ListenNetlink=. */
export const listenToKernel: ValueType<readonly Listener[]> = {
  ...listen,
  isPlain: isPlainNetlink,
};

/** `listen` with a fast check for paths. */
export const listenAtPath: ValueType<readonly Listener[]> = { ...listen, isPlain: isUnixPath };

function socketAddress(
  text: string,
  kind: Listener["kind"],
  context: ValueContext,
): string | undefined {
  if (kind === "netlink") return isNetlink(text) ? text : refuse(text, context);
  // An unresolved specifier may expand to a path.
  if (/^%[A-Za-z]/.test(text)) return text;
  if (isUnixAddress(text)) return text.startsWith("/") ? mountedPath(text, context) : text;
  if (!isInternetAddress(text)) return refuse(text, context);
  if (kind !== "sequential-packet") return text;
  const message = `${JSON.stringify(text)} does not support SOCK_SEQPACKET.`;
  return context.report({ message, hint: "Use a Unix socket address, beginning with / or @." });
}

function refuse(text: string, context: ValueContext): undefined {
  const message = `${JSON.stringify(text)} is not a valid listen address.`;
  const hint = "Write 80, 127.0.0.1:80, [::1]:80, vsock:2:80, /run/x.sock or @abstract.";
  return context.report({ message, hint });
}

/** The kernel's limit, its NUL included. */
const UNIX_PATH_BYTES_MAX = 108;

function isUnixAddress(text: string): boolean {
  if (!/^[/@]./s.test(text)) return false;
  // Skip encoding if possible: a UTF-16 code unit takes at most 3 bytes.
  return (
    text.length * 3 < UNIX_PATH_BYTES_MAX ||
    new TextEncoder().encode(text).length < UNIX_PATH_BYTES_MAX
  );
}

function isInternetAddress(text: string): boolean {
  const port = (digits: string): boolean => parseInteger(digits, 1, 65_535) !== undefined;
  if (port(text)) return true;
  const vsock = /^vsock:([^:]*):(.*)$/s.exec(text);
  if (vsock !== null) {
    const number = (digits: string): boolean => parseInteger(digits, 0, 0xffff_ffff) !== undefined;
    return (vsock[1] === "" || number(vsock[1]!)) && number(vsock[2]!);
  }
  const six = /^\[([^\]%]+)(?:%[^\]]+)?\]:(.+?)(?:%.+)?$/s.exec(text);
  if (six !== null) return isIpv6(six[1]!) && port(six[2]!);
  const four = /^([^:]+):(.+)$/s.exec(text);
  return four !== null && isIpv4(four[1]!) && port(four[2]!);
}

const NETLINK_FAMILIES: ReadonlySet<string> = new Set(
  `route firewall inet-diag nflog xfrm selinux iscsi audit fib-lookup connector netfilter ip6-fw
   dnrtmsg kobject-uevent generic scsitransport ecryptfs rdma`.split(/\s+/),
);
const isFamily = isPlainWord(NETLINK_FAMILIES);

/** A family, by name or number, and a group. */
function isNetlink(text: string): boolean {
  const [family = "", group, ...rest] = text.trim().split(/\s+/);
  const known = NETLINK_FAMILIES.has(family) || parseInteger(family, 0, 0x7fff_ffff) !== undefined;
  const inGroup = group === undefined || parseInteger(group, 0, 0xffff_ffff) !== undefined;
  return known && inGroup && rest.length === 0;
}
