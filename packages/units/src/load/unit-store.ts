import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { UNIT_STORE_OPTIONS } from "../known-options.js";
import { type LoadOptions, loadUnit } from "../model/load.js";
import { isValidUnitName, parseUnitName, tryParseUnitName } from "../names/unit-name.js";
import { parseUnitFile } from "../syntax/parse.js";
import type { UnitFile } from "../syntax/tree.js";
import type { Diagnostic, UnitModel } from "../types.js";
import { findDropIns, isMasked } from "./drop-ins.js";
import type { UnitFileSystem } from "./file-system.js";
import { NameMap } from "./name-map.js";
import { folderNames, systemUnitPaths } from "./search-path.js";

/** Options for {@link UnitStore}. */
export interface UnitStoreOptions extends LoadOptions {
  readonly fileSystem: UnitFileSystem;
  /** Directories to search, highest precedence first. Default: systemd's system unit path. */
  readonly paths?: readonly string[];
  /** Returns a file's name in diagnostics. Default: its path. */
  readonly label?: (path: string) => string;
}

/** A unit loaded from the search path. */
export interface StoredUnit {
  /** The primary name, with aliases resolved. */
  readonly name: string;
  readonly aliases: readonly string[];
  /** `bad-setting` means that the file exists but has an error. */
  readonly state: "loaded" | "masked" | "not-found" | "bad-setting";
  /** The file that it comes from. */
  readonly path?: string;
  readonly file?: UnitFile;
  /** The drop-ins in order of application. A masked drop-in is included and empty. */
  readonly dropIns: readonly { readonly path: string; readonly file: UnitFile }[];
  /** Units in its `.wants` and `.requires` directories. The model's dependencies include them. */
  readonly wants: readonly string[];
  readonly requires: readonly string[];
  readonly unit?: UnitModel;
  readonly diagnostics: readonly Diagnostic[];
}

/**
 * Loads units from a search path as systemd does (systemd.unit(5), "Unit File Load Path"). The
 * first directory wins, links are aliases or masks, instances use their templates, and drop-ins are
 * applied. Names are read once; create a new store to see changes.
 *
 * @example
 * ```ts
 * import { UnitStore } from "@flotilla/units";
 * import { nodeFileSystem } from "@flotilla/units/node";
 *
 * const store = new UnitStore({ fileSystem: nodeFileSystem() });
 * store.load("getty@tty1.service").unit?.service?.execStart;
 * ```
 */
export class UnitStore {
  readonly #fileSystem: UnitFileSystem;
  readonly #paths: readonly string[];
  readonly #options: LoadOptions;
  readonly #label: (path: string) => string;
  readonly #names: NameMap;

  constructor(given: UnitStoreOptions) {
    warnOfUnknownOptions("new UnitStore", given, UNIT_STORE_OPTIONS);
    const { fileSystem, label = (path) => path, ...others } = given;
    const { paths = systemUnitPaths(fileSystem), ...options } = others;
    this.#fileSystem = fileSystem;
    this.#paths = paths;
    this.#options = options;
    this.#label = label;
    this.#names = new NameMap(fileSystem, paths);
  }

  /** The names that have a file, templates included. */
  get names(): readonly string[] {
    return this.#names.files;
  }

  /**
   * Loads a unit by any of its names.
   *
   * @throws UnitsError "invalid-name"
   */
  load(name: string): StoredUnit {
    parseUnitName(name);
    const found = this.#names.find(name);
    const id = found?.id ?? name;
    const aliases = this.#names.aliases(id);
    const empty = { name: id, aliases, dropIns: [], wants: [], requires: [], diagnostics: [] };
    if (found?.entry.kind === "masked") {
      return { ...empty, state: "masked", path: found.entry.path };
    }
    const folders = [id, ...aliases];
    const dropIns = this.#dropIns(folders);
    const wants = this.#linked(folders, "wants");
    const requires = this.#linked(folders, "requires");
    const path = found?.entry.path;
    const text = path === undefined ? "" : (this.#fileSystem.readFile(path) ?? "");
    const file = parseUnitFile(text, { file: path === undefined ? id : this.#label(path) });
    if (path === undefined && !ALONE.has(typeOf(id))) {
      return { ...empty, wants, requires, state: "not-found" };
    }
    const overlay = dropIns.map((one) => one.file);
    const { unit, diagnostics } = loadUnit(id, file, { ...this.#options, dropIns: overlay });
    return {
      name: id,
      aliases,
      dropIns,
      wants,
      requires,
      diagnostics,
      ...(path === undefined ? {} : { path, file }),
      state: unit === undefined ? "bad-setting" : "loaded",
      ...(unit === undefined ? {} : { unit: withLinked(unit, wants, requires) }),
    };
  }

  #dropIns(names: readonly string[]): { path: string; file: UnitFile }[] {
    return findDropIns(this.#fileSystem, this.#folders(names, "d")).flatMap((path) => {
      const text = isMasked(this.#fileSystem, path) ? "" : this.#fileSystem.readFile(path);
      if (text === undefined) return [];
      return [{ path, file: parseUnitFile(text, { file: this.#label(path) }) }];
    });
  }

  /** Returns the units linked in a unit's `.wants` or `.requires` directories. */
  #linked(names: readonly string[], suffix: "wants" | "requires"): string[] {
    const found = new Map<string, string>();
    for (const folder of this.#folders(names, suffix)) {
      for (const name of this.#fileSystem.readFolder(folder) ?? []) {
        if (isValidUnitName(name) && !found.has(name)) found.set(name, `${folder}/${name}`);
      }
    }
    return [...found]
      .filter(([, path]) => !isMasked(this.#fileSystem, path))
      .map(([name]) => name)
      .sort();
  }

  #folders(names: readonly string[], suffix: string): readonly string[] {
    return [...this.#candidates(names, suffix)].filter((path) => this.#names.hasFolder(path));
  }

  *#candidates(names: readonly string[], suffix: string): Generator<string> {
    for (const name of names) {
      for (const path of this.#paths) {
        for (const own of folderNames(name)) yield `${path}/${own}.${suffix}`;
      }
    }
    const type = typeOf(names[0] ?? "");
    for (const path of this.#paths) yield `${path}/${type}.${suffix}`;
  }
}

/** Types whose units need no file. */
const ALONE: ReadonlySet<string> = new Set(["slice", "device", "scope"]);

function typeOf(name: string): string {
  return tryParseUnitName(name)?.type ?? "";
}

function withLinked(
  model: UnitModel,
  wants: readonly string[],
  requires: readonly string[],
): UnitModel {
  if (wants.length === 0 && requires.length === 0) return model;
  const unit = {
    ...model.unit,
    wants: [...new Set([...model.unit.wants, ...wants])],
    requires: [...new Set([...model.unit.requires, ...requires])],
  };
  return { ...model, unit };
}
