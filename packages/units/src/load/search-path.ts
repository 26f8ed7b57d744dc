import { parseUnitName } from "../names/unit-name.js";
import type { UnitName } from "../types.js";
import type { UnitFileSystem } from "./file-system.js";

const MERGED = "/usr/lib/systemd/system";
const SPLIT = "/lib/systemd/system";

/** systemd's search path for system units, highest precedence first (systemd.unit(5)). */
export const SYSTEM_UNIT_PATHS: readonly string[] = [
  "/etc/systemd/system.control",
  "/run/systemd/system.control",
  "/run/systemd/transient",
  "/run/systemd/generator.early",
  "/etc/systemd/system",
  "/etc/systemd/system.attached",
  "/run/systemd/system",
  "/run/systemd/system.attached",
  "/run/systemd/generator",
  "/usr/local/lib/systemd/system",
  MERGED,
  SPLIT,
  "/run/systemd/generator.late",
];

/**
 * Returns the search path of the installed systemd. A split-/usr build, such as Debian 12's,
 * searches /lib first and reports files there, even if /lib is a link to /usr/lib.
 */
export function systemUnitPaths(fileSystem: UnitFileSystem): readonly string[] {
  const built = fileSystem.readFile("/usr/share/pkgconfig/systemd.pc") ?? "";
  if (!/^root_?prefix=\/?$/m.test(built)) return SYSTEM_UNIT_PATHS;
  return SYSTEM_UNIT_PATHS.map((path) => {
    if (path === MERGED) return SPLIT;
    return path === SPLIT ? MERGED : path;
  });
}

/**
 * Returns the names whose directories (`NAME.d`, `NAME.wants`) apply to a unit, most specific
 * first: `a-b@1.service`, `a-b@.service`, `a-.service`, `a-@1.service`, `a-@.service`. The type's
 * directory, such as `service.d`, comes last and is not included.
 *
 * @example
 * ```ts
 * folderNames("foo-bar.service"); // ["foo-bar.service", "foo-.service"]
 * ```
 */
export function folderNames(name: string): readonly string[] {
  const names: string[] = [];
  for (let unit: UnitName | undefined = parseUnitName(name); unit !== undefined;) {
    names.push(unit.name, ...templateNames(unit));
    unit = shorter(unit);
  }
  return names;
}

/** Returns the directory names that an instance inherits from its template and its prefixes. */
function templateNames({ template }: UnitName): readonly string[] {
  return template === undefined ? [] : folderNames(template);
}

/**
 * Truncates the prefix after its last non-trailing dash. An instance is kept; a template loses its
 * @.
 */
function shorter({ prefix, instance, type }: UnitName): UnitName | undefined {
  const trimmed = prefix.endsWith("-") ? prefix.slice(0, -1) : prefix;
  const dash = trimmed.lastIndexOf("-");
  if (dash <= 0 || trimmed.endsWith("-")) return undefined;
  const end = instance ? `@${instance}` : "";
  return parseUnitName(`${trimmed.slice(0, dash + 1)}${end}.${type}`);
}
