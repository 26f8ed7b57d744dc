import { parseInteger } from "../values/scalars.js";
import { BARE, listOf, place, readWords, UNQUOTED } from "./list-types.js";
import { isPlainList } from "./plain-lists.js";
import type { ValueContext, ValueType } from "./value-type.js";

/** True for a dotted-decimal IPv4 address. */
export function isIpv4(text: string): boolean {
  const parts = text.split(".");
  return (
    parts.length === 4 && parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && +part < 256)
  );
}

/** True for an IPv6 address, which may end in an embedded IPv4 address. */
export function isIpv6(text: string): boolean {
  const halves = text.split("::");
  if (halves.length > 2) return false;
  const groups = halves.flatMap((half) => (half === "" ? [] : half.split(":")));
  const last = groups.at(-1);
  const mapped = last?.includes(".") === true;
  if (mapped && !isIpv4(last)) return false;
  const words = mapped ? groups.slice(0, -1) : groups;
  const count = words.length + (mapped ? 2 : 0);
  const complete = halves.length === 2 ? count <= 7 : count === 8;
  return complete && words.every((word) => /^[0-9A-Fa-f]{1,4}$/.test(word));
}

/** Names that stand for ranges of addresses. */
const RANGES: ReadonlySet<string> = new Set(["any", "localhost", "link-local", "multicast"]);

/** IPAddressAllow= and IPAddressDeny=: `10.0.0.0/8`, `::1`, `localhost`. */
export const addressRanges: ValueType<readonly string[]> = listOf(
  "address ranges",
  (word, context, at) => {
    const [address = "", length, ...more] = word.split("/");
    const bits = isIpv4(address) ? 32 : isIpv6(address) ? 128 : -1;
    const isRange = length === undefined || parseInteger(length, 0, bits) !== undefined;
    if (RANGES.has(word) || (bits > 0 && isRange && more.length === 0)) return word;
    const message = `${JSON.stringify(word)} is not an address range.`;
    const hint = `Write 10.0.0.0/8, fe80::/10, ${[...RANGES].join(", ")}.`;
    return context.report({ message, hint, ...place(at) });
  },
  { words: BARE, isPlain: isPlainList([RANGES], { isInvertible: false }) },
);

/**
 * SocketBindAllow= and SocketBindDeny=: `ipv4:tcp:1000-2000` or `udp:any`. Each part is optional.
 */
export const bindRule: ValueType<readonly string[]> = {
  name: "family:protocol:ports",
  empty: "reset",
  list: true,
  read: (value, context) => {
    const ports = /^(?:ipv[46](?::|$))?(?:(?:tcp|udp)(?::|$))?(.*)$/s.exec(value)?.[1] ?? "";
    const [from = "", to = from, ...more] = ports.split("-");
    const [first, last] = [parseInteger(from, 1, 65_535), parseInteger(to, 1, 65_535)];
    const isRange = first !== undefined && last !== undefined && first <= last && more.length === 0;
    const head = value.slice(0, value.length - ports.length);
    if (isRange) return [`${head}${first === last ? first : `${first}-${last}`}`];
    if (ports === "any") return [value];
    if (ports === "" && !value.endsWith(":")) return [value === "" ? "any" : `${value}:any`];
    const message = `${JSON.stringify(value)} is not a socket bind rule.`;
    return context.report({ message, hint: "Write it as in ipv4:tcp:1000-2000, udp or any." });
  },
};

/** The kernel's limit, the NUL included. */
const INTERFACE_BYTES_MAX = 16;

/** True for a valid interface name. Numbers are interface indexes, not names. */
function isInterface(name: string): boolean {
  const isName = /^[\x21-\x7e]+$/.test(name) && !/[:/%]|^\d+$/.test(name);
  const isTaken =
    [".", "..", "all", "default"].includes(name) ||
    parseInteger(name, 1, 0x7fff_ffff) !== undefined;
  return isName && !isTaken && name.length < INTERFACE_BYTES_MAX;
}

function refuseInterface(name: string, context: ValueContext, at = {}): undefined {
  const message = `${JSON.stringify(name)} is not a valid network interface name.`;
  return context.report({ message, hint: "Write it as in eth0.", ...at });
}

/** RestrictNetworkInterfaces=: an allow list, or a deny list stored with `~` before each name. */
export const interfaces: ValueType<readonly string[]> = {
  name: "network interfaces",
  empty: "reset",
  list: true,
  read: (value, context) => {
    const from = value.startsWith("~") ? 1 : 0;
    return readWords(value, context, UNQUOTED, { from }).flatMap((word) => {
      const { text } = word;
      if (isInterface(text)) return [from === 1 ? `~${text}` : text];
      return refuseInterface(text, context, place(word)) ?? [];
    });
  },
  join: (before, next) => {
    const isBan = (before ?? next)[0]?.startsWith("~") === true;
    const left = new Set(before);
    for (const word of next) {
      if (word.startsWith("~") === isBan) left.add(word);
      else left.delete(isBan ? `~${word}` : word.slice(1));
    }
    return [...left];
  },
};

/** BindToDevice=; `*` for none. */
export const bindToDevice: ValueType<string> = {
  name: "network interface",
  empty: "reset",
  list: false,
  read: (value, context) =>
    value === "*" || isInterface(value) ? value : refuseInterface(value, context),
};
