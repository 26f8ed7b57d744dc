import { readFileSync } from "node:fs";
import { join } from "node:path";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { type TimeZone, type TimeZones, UTC } from "../calendar/time-zone.js";
import { SYSTEM_TIME_ZONES_OPTIONS } from "../known-options.js";
import { ZoneFile } from "./zone-file.js";
import { zoneOfRule } from "./zone-rule.js";

/** The location of the tz database on Linux. */
const ZONEINFO = "/usr/share/zoneinfo";

/**
 * Returns the zones of the system's tz database, which systemd also uses. `local` has the syntax of
 * `TZ`: a zone name, a file, or a rule such as `CET-1CEST,M3.5.0,M10.5.0/3`. The default is the
 * zone in `localFile` (/etc/localtime). An unknown zone means UTC, as in the C library.
 *
 * @example
 * ```ts
 * const { local } = systemTimeZones({ local: "UTC" });
 * formatTimestamp(0, local); // "Thu 1970-01-01 00:00:00 UTC"
 * ```
 */
export function systemTimeZones(
  options: { local?: string | undefined; folder?: string; localFile?: string } = {},
): TimeZones {
  warnOfUnknownOptions("systemTimeZones", options, SYSTEM_TIME_ZONES_OPTIONS);
  const { folder = ZONEINFO, local, localFile = "/etc/localtime" } = options;
  const zones = new Map<string, TimeZone | undefined>([["UTC", UTC]]);
  const find = (name: string): TimeZone | undefined => {
    if (!zones.has(name)) zones.set(name, isZoneName(name) ? load(name, folder) : undefined);
    return zones.get(name);
  };
  const ofVariable = (text: string): TimeZone | undefined =>
    text.startsWith("/") ? read(text, text) : (find(text) ?? zoneOfRule(text));
  const own =
    local === undefined ? read("localtime", localFile) : ofVariable(local.replace(/^:/, ""));
  return { local: own ?? UTC, find };
}

function isZoneName(name: string): boolean {
  return /^[A-Za-z0-9_+-]+(\/[A-Za-z0-9_+-]+)*$/.test(name);
}

function load(name: string, folder: string): TimeZone | undefined {
  return read(name, join(folder, name));
}

/** Reads a zone file. Returns undefined if it is missing or invalid. */
function read(name: string, path: string): TimeZone | undefined {
  try {
    return ZoneFile.parse(name, readFileSync(path));
  } catch {
    return undefined;
  }
}
