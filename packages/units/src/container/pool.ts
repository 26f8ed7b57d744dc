import { UnitsError } from "../errors.js";
import { isIpv4 } from "../keys/address-types.js";
import type { Refusal } from "./support.js";
import type { NetworkPool } from "./types.js";

/** The options of Network=, as `[KEY, VALUE]`. */
export type NetworkOptions = readonly (readonly [key: string, value: string])[];

/** The options of Network= that describe the network's own addresses. */
export const POOL_OPTIONS: readonly string[] = [
  "subnet",
  "gateway",
  "ip-range",
  "reserved",
  "driver",
  "parent",
  "mode",
];

const MODES = { macvlan: ["bridge", "vepa", "private", "passthru"], ipvlan: ["l2", "l3", "l3s"] };

/** "This network", loopback, link-local, and multicast with all above it. */
const SPECIAL = /^(?:0|127|169\.254|22[4-9]|2[3-5]\d)\./;

interface Span {
  readonly first: number;
  readonly last: number;
  readonly bits: number;
}

const numberOf = (address: string): number =>
  address.split(".").reduce((sum, octet) => sum * 256 + Number(octet), 0);

const addressOf = (value: number): string =>
  [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join(".");

/** Host bits are ignored. */
function spanOf(text: string): Span | undefined {
  const [, address = "", prefix] = /^(.*)\/([12]?\d|3[012])$/.exec(text) ?? [];
  if (!isIpv4(address)) return undefined;
  const size = 2 ** (32 - Number(prefix));
  const first = numberOf(address) - (numberOf(address) % size);
  return { first, last: first + size - 1, bits: Number(prefix) };
}

function isHostIn({ first, last }: Span, address: string): boolean {
  return isIpv4(address) && numberOf(address) > first && numberOf(address) < last;
}

/** Splits `KEY=VALUE,…`. */
export function splitOptions(text: string | undefined): NetworkOptions {
  return (text?.split(",") ?? []).map((option) => {
    const [key = "", value = ""] = option.split(/=(.*)/s);
    return [key, value];
  });
}

/** Checks the options among {@link POOL_OPTIONS}. */
export function checkPool(options: NetworkOptions): Refusal | undefined {
  const given = Object.fromEntries(options);
  if (!POOL_OPTIONS.some((key) => Object.hasOwn(given, key))) return undefined;
  const { subnet, gateway, "ip-range": range } = given;
  const example = "Give an IPv4 subnet from /8 to /30, such as 172.20.0.0/24.";
  if (!subnet) return ["the network needs a subnet", example];
  const span = spanOf(subnet);
  if (span === undefined || span.bits < 8 || span.bits > 30 || SPECIAL.test(subnet)) {
    return [`${JSON.stringify(subnet)} is not a usable subnet`, example];
  }
  const reserved = options.flatMap(([key, value]) => (key === "reserved" ? value : []));
  const outside = [gateway ?? [], reserved].flat().find((address) => !isHostIn(span, address));
  if (outside !== undefined) {
    const hint = `Use one from ${addressOf(span.first + 1)} to ${addressOf(span.last - 1)}.`;
    return [`${JSON.stringify(outside)} is not an address of ${subnet}`, hint];
  }
  const part = range === undefined ? span : spanOf(range);
  if (part === undefined || part.first < span.first || part.last > span.last) {
    return [`${JSON.stringify(range)} is not a part of ${subnet}`, "Write it as ADDRESS/PREFIX."];
  }
  return checkDriver(given);
}

function checkDriver({ driver, parent, mode }: Record<string, string>): Refusal | undefined {
  if (driver === undefined && parent === undefined && mode === undefined) return undefined;
  if (driver !== "macvlan" && driver !== "ipvlan") {
    return ["a parent and a mode need the driver macvlan or ipvlan", "Name one of these drivers."];
  }
  if (!/^(?=.{1,15}$)\w[\w-]*(?:\.[\w-]+)*$/.test(parent ?? "")) {
    const hint = "Name an interface of the machines, such as eth0, or eth0.50 for a VLAN.";
    return [`${driver} needs the name of a parent interface`, hint];
  }
  if (mode === undefined || MODES[driver].includes(mode)) return undefined;
  return [`${JSON.stringify(mode)} is not a mode of ${driver}`, `Use ${MODES[driver].join(", ")}.`];
}

/** Reads options that have passed {@link checkPool}. Returns undefined if they name no subnet. */
export function readPool(options: NetworkOptions): NetworkPool | undefined {
  const {
    subnet = "",
    gateway,
    "ip-range": ipRange,
    driver,
    parent,
    mode,
  } = Object.fromEntries(options);
  const span = spanOf(subnet);
  if (span === undefined) return undefined;
  const reserved = options.flatMap(([key, value]) => (key === "reserved" ? value : []));
  // As in Docker, the default gateway is the first address that a container could get.
  return {
    subnet: `${addressOf(span.first)}/${span.bits}`,
    gateway: gateway ?? addressOf(Math.max(span.first + 1, spanOf(ipRange ?? "")?.first ?? 0)),
    ...(ipRange && { ipRange }),
    ...(reserved.length > 0 && { reserved }),
    ...((driver === "macvlan" || driver === "ipvlan") && parent && { driver, parent }),
    ...(mode && { mode }),
  };
}

/**
 * Returns the reason why a container cannot have an address of a pool, and the fix.
 *
 * @example
 * ```ts
 * checkPoolAddress(parsePool("subnet=10.5.0.0/24"), "10.5.0.1")?.[0]; // "10.5.0.1 is the network's gateway"
 * ```
 */
export function checkPoolAddress(
  pool: NetworkPool,
  address: string,
): readonly [reason: string, hint: string] | undefined {
  const span = spanOf(pool.subnet);
  const hint = `Use a free address of ${pool.subnet}.`;
  if (!span || !isHostIn(span, address)) {
    return [`${address} is not an address of ${pool.subnet}`, hint];
  }
  if (address === pool.gateway) return [`${address} is the network's gateway`, hint];
  return pool.reserved?.includes(address) ? [`${address} is reserved`, hint] : undefined;
}

/**
 * Returns a pool as options of Network=. A comma or space in a value is escaped, and so is not valid.
 *
 * @example
 * ```ts
 * formatPool({ subnet: "172.20.0.0/24" }); // "subnet=172.20.0.0/24"
 * ```
 */
export function formatPool(
  pool: {
    readonly [Key in keyof NetworkPool]?:
      | (Key extends "driver" ? string : NetworkPool[Key])
      | undefined;
  },
): string {
  const { subnet, gateway, ipRange, reserved = [], driver, parent, mode } = pool;
  const single = Object.entries({ subnet, gateway, "ip-range": ipRange, driver, parent, mode });
  return [...single, ...reserved.map((address) => ["reserved", address])]
    .flatMap(([key, value]) =>
      value === undefined ? [] : `${key}=${value.replaceAll(/[,\s]/g, encodeURIComponent)}`,
    )
    .join(",");
}

/**
 * Reads the text of {@link formatPool}. Throws UnitsError if the pool is not valid.
 *
 * @example
 * ```ts
 * parsePool("subnet=10.5.0.0/24"); // { subnet: "10.5.0.0/24", gateway: "10.5.0.1" }
 * ```
 */
export function parsePool(text: string): NetworkPool {
  const options = splitOptions(text);
  const [reason, hint = ""] = checkPool([["subnet", ""], ...options]) ?? [];
  if (reason !== undefined) throw new UnitsError("invalid-value", reason, { hint });
  return readPool(options)!;
}
