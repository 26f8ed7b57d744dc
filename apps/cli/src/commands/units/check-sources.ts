import { dirname, isAbsolute, relative } from "node:path";
import { limitedFileSystem } from "@flotilla/deploy/internal/units";
import {
  checkUnit,
  type Diagnostic,
  parseUnitFile,
  type StoredUnit,
  type UnitFileSystem,
  type UnitStore,
} from "@flotilla/units";
import { isQuadletName } from "@flotilla/units/internal";
import { judge, masked } from "./judge.js";
import { judgeQuadlet } from "./judge-quadlet.js";
import { checkOrderOf, filesOf, loadWithNamed } from "./order.js";
import type { Source } from "./sources.js";
import { diskWith, openFolder } from "./unit-folder.js";

export interface Checked {
  readonly diagnostics: readonly Diagnostic[];
  /** The files' contents, by their names in diagnostics. */
  readonly texts: ReadonlyMap<string, string>;
}

/** A folder with unit files. */
interface Folder {
  readonly store: UnitStore;
  /** The units in it that are to be checked. */
  readonly checked: Set<string>;
}

/** Checks each file alone, the units that the files form, and the ordering of those units. */
export function checkSources(sources: readonly Source[]): Checked {
  const texts = new Map(sources.map((source) => [labelOf(source), source.text]));
  const others = new Set(sources.map(({ name }) => name));
  const fromStdin = sources.filter(({ path }) => path === "-");
  const fileSystem = diskWith(
    new Map(fromStdin.map(({ location, text }) => [location, text])),
    limitedFileSystem(),
  );
  const label = labelsOf(sources);
  const folders = openFolders(sources, fileSystem, label);
  const alone = sources.flatMap((source) => {
    const file = parseUnitFile(source.text, { file: labelOf(source) });
    // Empty standard input is more likely a broken pipeline than a masked unit.
    if (source.path === "-" && source.text === "") {
      return checkUnit(source.dropInOf ?? source.name, file);
    }
    if (isQuadletName(source.dropInOf ?? source.name)) {
      if (source.dropInOf === undefined && file.text === "") return masked(file);
      const judged = judgeQuadlet({ ...source, file }, { fileSystem, label, others });
      for (const one of judged.files) texts.set(one.file, one.text);
      return judged.diagnostics;
    }
    const { store, checked } = folders.get(folderOf(source))!;
    const { diagnostics, whole } = judge({ ...source, file }, store);
    if (whole !== undefined) checked.add(whole.name);
    return diagnostics;
  });
  const all = [...folders.values()];
  const order = all.flatMap((folder) => {
    const { units, nameOf } = loadWithNamed(loaderOf(folder, all), folder.checked);
    for (const { file, text } of units.flatMap(filesOf)) texts.set(file, text);
    return checkOrderOf({ units, nameOf }, folder.checked);
  });
  return { diagnostics: unique([...alone, ...order]), texts };
}

/** Opens the directories that contain the sources' units. */
function openFolders(
  sources: readonly Source[],
  fileSystem: UnitFileSystem,
  label: (path: string) => string,
): ReadonlyMap<string, Folder> {
  const paths = new Set(sources.map(folderOf));
  return new Map(
    Array.from(paths, (path) => [
      path,
      { store: openFolder(path, fileSystem, label), checked: new Set() },
    ]),
  );
}

/**
 * Returns a function that gives the name used in diagnostics for a source or a file next to one.
 */
function labelsOf(sources: readonly Source[]): (path: string) => string {
  const labels = new Map(sources.map((source) => [source.location, labelOf(source)]));
  const whole = new Set(sources.filter(({ path }) => isAbsolute(path)).map(folderOf));
  const isWhole = (path: string): boolean =>
    whole.has(dirname(path)) || whole.has(dirname(dirname(path)));
  return (path) => labels.get(path) ?? (isWhole(path) ? path : relative("", path));
}

function folderOf({ location, dropInOf }: Source): string {
  return dirname(dropInOf === undefined ? location : dirname(location));
}

/** Looks a unit up in the referring unit's directory first, and then in the others. */
function loaderOf({ store }: Folder, others: readonly Folder[]): (name: string) => StoredUnit {
  return (name) => {
    const own = store.load(name);
    if (own.path !== undefined) return own;
    for (const other of others) {
      const found = other.store.load(name);
      if (found.path !== undefined) return found;
    }
    return own;
  };
}

/** A shared drop-in or template yields the same diagnostic for each of its units. */
function unique(diagnostics: readonly Diagnostic[]): readonly Diagnostic[] {
  const keyOf = ({ file, span, code, message }: Diagnostic): string =>
    [file, span.start.offset, code, message].join("\0");
  return [...new Map(diagnostics.map((one) => [keyOf(one), one])).values()];
}

/** Returns a source's name in diagnostics. */
export function labelOf({ path, name }: Source): string {
  return path === "-" ? name : path;
}
