import { UnitsError } from "../errors.js";
import type { UnitType } from "../types.js";
import { escapeUnitName } from "./escape.js";
import { sipHash24 } from "./siphash.js";
import { isValidUnitName, UNIT_NAME_LENGTH_MAX } from "./unit-name.js";

/**
 * Returns the unit name for a path: `/var/lib` gives `var-lib.mount`. A name that would be too long
 * ends in a hash, as in systemd.
 *
 * @throws UnitsError "invalid-escape" for a path with `..`, or "invalid-name" if no valid name
 * results.
 *
 * @example
 * ```ts
 * unitNameOfPath("/dev/disk/by-label/a b", "device"); // "dev-disk-by\\x2dlabel-a\\x20b.device"
 * ```
 */
export function unitNameOfPath(path: string, type: UnitType): string {
  const name = `${escapeUnitName(path, { path: true })}.${type}`;
  const short = name.length > UNIT_NAME_LENGTH_MAX ? shortenWithHash(name, type) : name;
  if (isValidUnitName(short) && !short.includes("@")) return short;
  throw new UnitsError("invalid-name", `Cannot convert ${JSON.stringify(path)} to a unit name.`);
}

/** The key with which systemd hashes names that are too long. */
const HASH_KEY = Uint8Array.of(
  0xec,
  0xf2,
  0x37,
  0xfb,
  0x58,
  0x32,
  0x4a,
  0x32,
  0x84,
  0x9f,
  0x06,
  0x9b,
  0x0d,
  0x21,
  0xeb,
  0x9a,
);

function shortenWithHash(name: string, type: UnitType): string {
  // systemd also hashes the terminating NUL.
  const hash = sipHash24(HASH_KEY, new TextEncoder().encode(`${name}\0`));
  const bytes = Array.from({ length: 8 }, (_, index) => Number((hash >> BigInt(8 * index)) & 255n));
  const digits = bytes.map((byte) => byte.toString(16).padStart(2, "0")).join("");
  const length = UNIT_NAME_LENGTH_MAX - type.length - digits.length - 2;
  return `${name.slice(0, length)}_${digits}.${type}`;
}

/**
 * Converts user input to a unit name, like `systemctl` and `systemd-escape --mangle`. A path
 * becomes its mount unit (or device unit, under /dev and /sys), a name without a type becomes a
 * service, and invalid characters are escaped.
 *
 * @throws UnitsError "invalid-name" if no valid name results.
 *
 * @example
 * ```ts
 * mangleUnitName("web"); // "web.service"
 * mangleUnitName("/home"); // "home.mount"
 * ```
 */
export function mangleUnitName(text: string): string {
  if (text !== "" && isValidUnitName(text)) return text;
  if (text.startsWith("/")) {
    const found = nameOfPath(text, isDevicePath(text) ? "device" : "mount");
    if (found !== undefined) return found;
  }
  const escaped = mangleBytes(text);
  const name = isValidUnitName(escaped) ? escaped : `${escaped}.service`;
  if (text !== "" && isValidUnitName(name)) return name;
  throw new UnitsError("invalid-name", `Cannot convert ${JSON.stringify(text)} to a unit name.`);
}

function nameOfPath(path: string, type: UnitType): string | undefined {
  try {
    return unitNameOfPath(path, type);
  } catch (error) {
    if (UnitsError.is(error)) return undefined;
    throw error;
  }
}

/**
 * Returns the names of the mount units that could contain a path, starting at the root.
 *
 * @example
 * ```ts
 * mountsOfPath("/srv/a"); // ["-.mount", "srv.mount", "srv-a.mount"]
 * ```
 */
export function mountsOfPath(path: string): readonly string[] {
  const parts = path.split("/").filter((part) => part !== "" && part !== ".");
  const prefixes = ["/"];
  let prefix = "";
  for (const part of parts) {
    prefix += `/${part}`;
    // Longer names end in a hash, and in practice no unit file is named that way.
    if (prefix.length > UNIT_NAME_LENGTH_MAX) break;
    prefixes.push(prefix);
  }
  return prefixes.flatMap((path) => nameOfPath(path, "mount") ?? []);
}

/** True for a path under /dev or /sys, ignoring `.` components and repeated slashes. */
function isDevicePath(path: string): boolean {
  const [first, second] = path.split("/").filter((part) => part !== "" && part !== ".");
  return (first === "dev" || first === "sys") && second !== undefined;
}

const KEPT = /[0-9A-Za-z:_.\\@-]/;

function mangleBytes(text: string): string {
  let mangled = "";
  for (const byte of new TextEncoder().encode(text)) {
    const char = String.fromCharCode(byte);
    if (char === "/") mangled += "-";
    else mangled += KEPT.test(char) ? char : `\\x${byte.toString(16).padStart(2, "0")}`;
  }
  return mangled;
}
