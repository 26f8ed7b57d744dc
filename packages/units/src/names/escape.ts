import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { UnitsError } from "../errors.js";
import { ESCAPE_UNIT_NAME_OPTIONS } from "../known-options.js";
import { BACKSLASH, MINUS, SLASH } from "../syntax/characters.js";

/** Linux's PATH_MAX and NAME_MAX, in bytes. */
const PATH_BYTES_MAX = 4096;
const COMPONENT_BYTES_MAX = 255;

const SAFE = /[0-9A-Za-z:_.]/;

/**
 * Escapes text for a unit name, like systemd-escape(1): `/` becomes `-`, and a leading dot and
 * every other byte that is not a letter, digit, `:`, `_` or `.` becomes `\xhh`. With `path`
 * leading, trailing and repeated slashes are removed first, and the root is `-`.
 *
 * @throws UnitsError "invalid-escape" when a path is `.` or contains `..`.
 *
 * @example
 * ```ts
 * escapeUnitName("/var/lib/web data", { path: true }); // "var-lib-web\\x20data"
 * ```
 */
export function escapeUnitName(text: string, options: { path?: boolean } = {}): string {
  warnOfUnknownOptions("escapeUnitName", options, ESCAPE_UNIT_NAME_OPTIONS);
  if (options.path !== true) return escapeBytes(text);
  // Fast path: most paths have nothing to escape but slashes.
  if (text.length < COMPONENT_BYTES_MAX && /^(?:\/[0-9A-Za-z:_]+)+$/.test(text)) {
    return text.slice(1).replaceAll("/", "-");
  }
  const parts = text.split("/").filter((part) => part !== "" && part !== ".");
  const nowhere = parts.length === 0 && text !== "" && !text.startsWith("/");
  if (nowhere || parts.includes("..") || !fitsPath(parts.map(byteLength))) {
    const message = `${JSON.stringify(text)} cannot be escaped as a path.`;
    throw new UnitsError("invalid-escape", message, { hint: "Give a path without `..`." });
  }
  return parts.length === 0 ? "-" : escapeBytes(parts.join("/"));
}

function byteLength(text: string): number {
  return new TextEncoder().encode(text).length;
}

/** Checks the path limits. `sizes` has the byte length of each component. */
function fitsPath(sizes: readonly number[]): boolean {
  const total = sizes.reduce((sum, size) => sum + size + 1, 0);
  return total < PATH_BYTES_MAX && sizes.every((size) => size <= COMPONENT_BYTES_MAX);
}

/**
 * Reverses `escapeUnitName`. With `path`, returns an absolute path.
 *
 * @throws UnitsError "invalid-escape" for a backslash that does not begin `\xhh`, or bytes that are
 * not UTF-8.
 *
 * @example
 * ```ts
 * unescapeUnitName("var-lib-web\\x20data", { path: true }); // "/var/lib/web data"
 * ```
 */
export function unescapeUnitName(name: string, options: { path?: boolean } = {}): string {
  warnOfUnknownOptions("unescapeUnitName", options, ESCAPE_UNIT_NAME_OPTIONS);
  // Fast path: most names have nothing escaped but slashes.
  if (options.path !== true && /^[ -[\]-~]*$/.test(name)) return name.replaceAll("-", "/");
  if (options.path === true && isPlainName(name)) return `/${name.replaceAll("-", "/")}`;
  const bytes = unescapeUnitNameBytes(name, options);
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (cause) {
    const message = `${JSON.stringify(name)} does not unescape to UTF-8.`;
    throw new UnitsError("invalid-escape", message, { cause });
  }
}

/**
 * True for a short name of dash-separated simple words, which needs no validation or unescaping.
 */
function isPlainName(name: string): boolean {
  return name.length < COMPONENT_BYTES_MAX && /^[A-Za-z0-9:_]+(?:-[A-Za-z0-9:_]+)*$/.test(name);
}

/**
 * Like `unescapeUnitName`, but returns raw bytes. An escaped NUL ends them, as in C.
 *
 * @throws UnitsError "invalid-escape"
 *
 * @example
 * ```ts
 * [...unescapeUnitNameBytes("a\\xff")]; // [97, 255]
 * ```
 */
export function unescapeUnitNameBytes(name: string, options: { path?: boolean } = {}): Uint8Array {
  warnOfUnknownOptions("unescapeUnitNameBytes", options, ESCAPE_UNIT_NAME_OPTIONS);
  if (options.path !== true) return unescapeBytes(name);
  if (name === "-") return Uint8Array.of(SLASH);
  if (name === "") throw invalidEscape(name, "It is empty.");
  const bytes = unescapeBytes(name);
  const parts = String.fromCharCode(...bytes).split("/");
  // A name that begins with an escaped NUL is the root.
  const odd = (part: string): boolean => part === "" || part === "." || part === "..";
  if (bytes.length > 0 && (parts.some(odd) || !fitsPath(parts.map((part) => part.length)))) {
    throw invalidEscape(name, "It is not the escaped form of a normalized path.");
  }
  return Uint8Array.of(SLASH, ...bytes);
}

function escapeBytes(text: string): string {
  let escaped = "";
  for (const [index, byte] of [...new TextEncoder().encode(text)].entries()) {
    const char = String.fromCharCode(byte);
    if (char === "/") escaped += "-";
    else if (SAFE.test(char) && !(index === 0 && char === ".")) escaped += char;
    else escaped += `\\x${byte.toString(16).padStart(2, "0")}`;
  }
  return escaped;
}

function unescapeBytes(name: string): Uint8Array {
  const source = new TextEncoder().encode(name);
  const bytes: number[] = [];
  for (let at = 0; at < source.length; at++) {
    const byte = source[at]!;
    if (byte === MINUS) {
      bytes.push(SLASH);
    } else if (byte === BACKSLASH) {
      const digits = String.fromCharCode(...source.subarray(at + 1, at + 4));
      const hex = /^x([0-9a-fA-F]{2})$/.exec(digits);
      if (hex === null) throw invalidEscape(name, "A backslash must begin \\xhh.");
      bytes.push(Number.parseInt(hex[1]!, 16));
      at += 3;
    } else {
      bytes.push(byte);
    }
  }
  const end = bytes.indexOf(0);
  return Uint8Array.from(end === -1 ? bytes : bytes.slice(0, end));
}

function invalidEscape(name: string, hint: string): UnitsError {
  return new UnitsError(
    "invalid-escape",
    `${JSON.stringify(name)} is not a valid escaped string.`,
    { hint },
  );
}
