import { readdirSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { isValidUnitName } from "../names/unit-name.js";
import { isQuadletName } from "../quadlet/load.js";

/**
 * Returns the unit or Quadlet file that a drop-in belongs to, or undefined if the path is not a drop-in.
 * A type-wide directory such as `service.d` gives the placeholder `any.service`.
 *
 * @example
 * ```ts
 * ownerOfDropIn("units/web.service.d/10-more.conf"); // "web.service"
 * ```
 */
export function ownerOfDropIn(path: string): string | undefined {
  const folder = basename(dirname(resolve(path)));
  if (!folder.endsWith(".d") || !path.endsWith(".conf")) return undefined;
  const name = folder.slice(0, -2);
  return [name, `any.${name}`].find((one) => isValidUnitName(one) || isQuadletName(one));
}

/**
 * Lists the unit files, Quadlet files and drop-ins below a directory, sorted by name. Symbolic links
 * are aliases, and are skipped.
 *
 * @example
 * ```ts
 * findUnitFiles("/no/such/directory"); // throws
 * ```
 */
export function findUnitFiles(folder: string): string[] {
  const entries = readdirSync(folder, { withFileTypes: true });
  return entries
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return findUnitFiles(path);
      const isUnit = isValidUnitName(entry.name) || isQuadletName(entry.name);
      return entry.isFile() && (isUnit || ownerOfDropIn(path) !== undefined) ? [path] : [];
    });
}
