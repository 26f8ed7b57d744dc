import { existsSync } from "node:fs";
import { join } from "node:path";
import { parseTimeSpan } from "@flotilla/units";
import { NodeError } from "../errors.js";
import type { OptionName } from "./options.js";

type Setting = readonly [OptionName, string];

/** Called with the key or variable of a setting that has no effect. */
export type OnIgnored = (setting: string) => void;

/** fleetd's default without `etcd_servers`: the local etcd. */
export const FLEET_STORE = "etcd://127.0.0.1:2379";

/** Maps each fleet setting to an option. Undefined marks settings that have no effect. */
const KEYS: Readonly<Record<string, ((value: string) => Setting) | undefined>> = {
  verbosity: (value) => ["log-level", Number(value) > 0 ? "debug" : "info"],
  etcd_servers: (value) => ["store", storeUrl(value)],
  etcd_username: (value) => ["store-username", value],
  etcd_password: (value) => ["store-password", value],
  etcd_cafile: (value) => ["store-ca-file", value],
  etcd_certfile: (value) => ["store-cert-file", value],
  etcd_keyfile: (value) => ["store-key-file", value],
  etcd_request_timeout: (value) => ["store-request-timeout", value],
  etcd_key_prefix: (value) => ["key-prefix", value],
  engine_reconcile_interval: (value) => ["engine-interval", value],
  public_ip: (value) => ["public-ip", value],
  metadata: (value) => ["metadata", value],
  agent_ttl: (value) => ["machine-ttl", seconds(value)],
  token_limit: (value) => ["token-limit", value],
  disable_engine: (value) => ["engine", negated(value)],
  // Units are stored in the data directory.
  units_directory: undefined,
  systemd_user: undefined,
  disable_watches: undefined,
  enable_grpc: undefined,
  verify_units: undefined,
  authorized_keys_file: undefined,
};

/**
 * Returns fleetd's default configuration file. Undefined if it is missing, or if `/etc/flotilla`
 * exists: the machine was then set up for flotillad, and the file is a leftover.
 */
export function usualFleetConf(root = "/"): string | undefined {
  const file = join(root, "etc/fleet/fleet.conf");
  return existsSync(file) && !existsSync(join(root, "etc/flotilla")) ? file : undefined;
}

/**
 * Reads a `fleet.conf`: `key=value` lines, values in quotes or not, comments after `#` or `;`.
 * Throws NodeError `bad-option`.
 */
export function readFleetConf(
  text: string,
  path: string,
  onIgnored?: OnIgnored,
): Partial<Record<OptionName, string>> {
  const settings: Partial<Record<OptionName, string>> = {};
  for (const [number, line] of settingLines(text)) {
    const place = `${path}:${number}`;
    const [, key = "", value = ""] = /^([\w-]+)\s*=(.*)$/s.exec(line) ?? [];
    if (!Object.hasOwn(KEYS, key)) {
      const what = key === "" ? "expected key=value" : `unknown fleet setting: ${key}`;
      throw new NodeError("bad-option", `${place}: ${what}`, {
        hint: `valid settings: ${Object.keys(KEYS).join(", ")}`,
      });
    }
    if (!add(settings, key, plainValue(key, value, place))) onIgnored?.(key);
  }
  return settings;
}

/** The lines that are no comment or section, with their numbers. A final `\` continues a line. */
function* settingLines(text: string): Generator<readonly [number, string]> {
  const lines = text.split("\n").map((line) => line.trim());
  for (let i = 0; i < lines.length; i++) {
    const number = i + 1;
    const parts = [lines[i] ?? ""];
    if (/^($|[#;[])/.test(lines[i] ?? "")) continue;
    // A backslash at the end of a comment must not swallow the next setting.
    while (lines[i]?.endsWith("\\") && !/\s[#;]/.test(lines[i] ?? "")) parts.push(lines[++i] ?? "");
    yield [number, parts.map((part) => part.replace(/\\$/, "")).join("")];
  }
}

/** A value without its quotes and its comment. */
function plainValue(key: string, raw: string, place: string): string {
  const refuse = (what: string, hint: string): NodeError =>
    new NodeError("bad-option", `${place}: the value of ${key} ${what}`, { hint });
  const isQuoted = /^\s*["']/.test(raw);
  const value = isQuoted
    ? /^\s*(["'])(.*?)\1\s*(?:[#;].*)?$/s.exec(raw)?.[2]
    : raw.replace(/\s[#;].*/s, "").trim();
  if (value === undefined) {
    throw refuse("does not end with its closing quote", `write ${key}="VALUE" # comment`);
  }
  // fleetd cut the value there. In a password the character is far more likely to be meant.
  if (!isQuoted && key !== "etcd_password" && /[#;]/.test(value)) {
    throw refuse("has an ambiguous # or ;", "put a space before a comment, or quote the value");
  }
  if (/^[“”„‘’]/.test(value) && !isQuoted) throw refuse("has typographic quotes", 'use plain "');
  return value;
}

/** Reads the `FLEET_…` variables. They override the file, and `FLOTILLA_…` overrides them. */
export function readFleetEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
  onIgnored?: OnIgnored,
): Partial<Record<OptionName, string>> {
  const settings: Partial<Record<OptionName, string>> = {};
  for (const key of Object.keys(KEYS)) {
    const variable = `FLEET_${key.toUpperCase()}`;
    const value = environment[variable];
    if (value !== undefined && !add(settings, key, value)) onIgnored?.(variable);
  }
  return settings;
}

/** Returns false if the key has no effect. An empty value counts as unset, as in fleet. */
function add(settings: Partial<Record<OptionName, string>>, key: string, value: string): boolean {
  if (value === "") return true;
  const setting = KEYS[key]?.(value);
  if (setting !== undefined) settings[setting[0]] = setting[1];
  return setting !== undefined;
}

/** `["http://a:2379","http://b:2379"]` or the same without brackets and quotes → `etcd://a:2379,b:2379`. */
function storeUrl(value: string): string {
  const urls = value
    .replaceAll(/[[\]"'\s]/g, "")
    .split(",")
    .filter(Boolean);
  const scheme = urls.some((url) => url.startsWith("https://")) ? "etcds" : "etcd";
  const addresses = urls.map((url) => url.replace(/^https?:\/\//, "").replace(/\/$/, ""));
  return `${scheme}://${addresses.join(",")}`;
}

/** `30s` and `30` → `30`. An invalid duration is passed through for the option to reject. */
function seconds(value: string): string {
  try {
    return String(Math.ceil(parseTimeSpan(value) / 1_000));
  } catch {
    return value;
  }
}

/** An invalid boolean is passed through for the option to reject. */
function negated(value: string): string {
  if (/^(true|1|yes|on|t)$/i.test(value)) return "false";
  return /^(false|0|no|off|f)$/i.test(value) ? "true" : value;
}
