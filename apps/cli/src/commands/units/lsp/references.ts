import { join } from "node:path";
import {
  isValidUnitName,
  parseUnitFile,
  parseUnitName,
  type Span,
  SYSTEM_UNIT_PATHS,
  type UnitFileSystem,
} from "@flotilla/units";
import { referencesIn } from "@flotilla/units/editor";
import { isQuadletName } from "@flotilla/units/internal";
import { ownerOfDropIn } from "@flotilla/units/node";

/** A reference to a unit in a file. */
export interface FileReference {
  /** Absolute. */
  readonly path: string;
  readonly span: Span;
  /** The referenced unit's name. `text` is the name as written, with its specifiers. */
  readonly unit: string;
  readonly text: string;
}

/**
 * Finds references to any of `names` in a directory's files and drop-ins. A reference to an
 * instance counts for its template. For one of systemd's directories, the whole search path is
 * searched.
 */
export function findReferences(
  names: ReadonlySet<string>,
  folder: string,
  fileSystem: UnitFileSystem,
): readonly FileReference[] {
  const folders = SYSTEM_UNIT_PATHS.includes(folder) ? SYSTEM_UNIT_PATHS : [folder];
  const files = new Map(
    // A file overrides those with the same name in later directories.
    [...folders].reverse().flatMap((one) => [...filesIn(one, fileSystem)]),
  );
  return [...files].flatMap(([, { path, owner }]) => {
    const isLink = fileSystem.readLink(path) !== undefined;
    const content = (isLink ? undefined : fileSystem.readFile(path)) ?? "";
    return referencesIn(owner, parseUnitFile(content))
      .filter(({ unit }) => names.has(unit) || names.has(templateOf(unit)))
      .map(({ span, unit }) => {
        return { path, span, unit, text: content.slice(span.start.offset, span.end.offset) };
      });
  });
}

function templateOf(unit: string): string {
  return (isValidUnitName(unit) ? parseUnitName(unit).template : undefined) ?? unit;
}

/** The unit files, quadlet files and drop-ins of a folder, by their paths in it. */
function* filesIn(
  folder: string,
  fileSystem: UnitFileSystem,
): Generator<[string, { readonly path: string; readonly owner: string }]> {
  for (const name of fileSystem.readFolder(folder) ?? []) {
    const path = join(folder, name);
    if (isValidUnitName(name) || isQuadletName(name)) yield [name, { path, owner: name }];
    if (!name.endsWith(".d")) continue;
    for (const more of fileSystem.readFolder(path) ?? []) {
      const owner = ownerOfDropIn(join(path, more));
      if (owner !== undefined) yield [`${name}/${more}`, { path: join(path, more), owner }];
    }
  }
}
