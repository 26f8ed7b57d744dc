import { basename, dirname, join, resolve } from "node:path";
import {
  type Diagnostic,
  isValidUnitName,
  parseUnitFile,
  type UnitFile,
  type UnitFileSystem,
  UnitStore,
} from "@flotilla/units";
import { isQuadletName } from "@flotilla/units/internal";
import { ownerOfDropIn } from "@flotilla/units/node";
import { checkDropInOf } from "../drop-ins.js";
import { judge } from "../judge.js";
import { judgeQuadlet } from "../judge-quadlet.js";
import { checkOrderOf, loadWithNamed } from "../order.js";
import { diskWith, NO_FOLDER, openFolder } from "../unit-folder.js";
import { type FileReference, findReferences } from "./references.js";

/** A file that is open in the editor. */
export class UnitDocument {
  readonly uri: string;
  /** The unit's name, taken from the file name. A drop-in has the name of its unit. */
  readonly name: string;
  readonly file: UnitFile;
  readonly #location: string;
  readonly #owner: string | undefined;
  /** Whether this is an untitled editor buffer. */
  readonly #isUnnamed: boolean;

  constructor(uri: string, text: string) {
    const { protocol, pathname } = new URL(uri);
    this.uri = uri;
    this.#location = resolve(NO_FOLDER, decodeURIComponent(pathname));
    this.#owner = ownerOfDropIn(this.#location);
    this.file = parseUnitFile(text, { file: this.#location });
    const name = this.#owner ?? basename(this.#location);
    this.#isUnnamed = protocol === "untitled:" && !isValidUnitName(name) && !isQuadletName(name);
    this.name = this.#isUnnamed ? nameBySections(this.file) : name;
  }

  /**
   * Returns this file's diagnostics. Related files are taken into account, with the unsaved text of
   * those that are open.
   */
  diagnostics(open: Iterable<UnitDocument> = [this]): readonly Diagnostic[] {
    const { name, file } = this;
    if (this.#isUnnamed) return checkDropInOf(name, file);
    const judged = { location: this.#location, name, dropInOf: this.#owner, file };
    const fileSystem = UnitDocument.#diskOf(open);
    if (isQuadletName(name)) return this.#own(judgeQuadlet(judged, { fileSystem }).diagnostics);
    const store = openFolder(this.folder, fileSystem);
    const { diagnostics, whole } = judge(judged, store);
    if (whole === undefined) return this.#own(diagnostics);
    const near = loadWithNamed((one) => store.load(one), [whole.name]);
    return this.#own([...diagnostics, ...checkOrderOf(near, new Set([whole.name]))]);
  }

  /** Keeps only the diagnostics that are located in this file. */
  #own(diagnostics: readonly Diagnostic[]): readonly Diagnostic[] {
    return diagnostics.filter((one) => one.file === this.#location);
  }

  /**
   * Lazily yields the units that this file can reference: those in its directory, then systemd's.
   */
  *units(open: Iterable<UnitDocument>): Generator<string> {
    const disk = UnitDocument.#diskOf(open);
    const own = openFolder(this.folder, disk).names;
    yield* new Set([...own, ...new UnitStore({ fileSystem: disk }).names]);
  }

  /** Finds a referenced unit's file in this directory, or else in systemd's search path. */
  fileOf(unit: string, open: Iterable<UnitDocument>): string | undefined {
    const disk = UnitDocument.#diskOf(open);
    const beside = join(this.folder, unit);
    if (disk.readFile(beside) !== undefined) return beside;
    if (!isValidUnitName(unit)) return undefined;
    const { path } = openFolder(this.folder, disk).load(unit);
    return path ?? new UnitStore({ fileSystem: disk }).load(unit).path;
  }

  /** Whether a unit beside this one has a folder of drop-ins. */
  hasDropIns(unit: string, open: Iterable<UnitDocument>): boolean {
    return UnitDocument.#diskOf(open).readFolder(join(this.folder, `${unit}.d`)) !== undefined;
  }

  /** Returns the hover text for a referenced unit, in Markdown. */
  about(unit: string, open: Iterable<UnitDocument>): string {
    const path = this.fileOf(unit, open);
    if (path === undefined) return `**${unit}** was not found.`;
    const file = parseUnitFile(UnitDocument.#diskOf(open).readFile(path) ?? "");
    const description = file.values("Unit", "Description").at(-1);
    return [`**${unit}**${description ? ` ${description}` : ""}`, path].join("\n\n");
  }

  /** Finds the references to a unit or its aliases in this directory. */
  references(unit: string, open: Iterable<UnitDocument>): readonly FileReference[] {
    const disk = UnitDocument.#diskOf(open);
    const names = [unit];
    if (isValidUnitName(unit)) {
      const { name, aliases } = openFolder(this.folder, disk).load(unit);
      names.push(name, ...aliases);
    }
    return findReferences(new Set(names), this.folder, disk);
  }

  /** The directory of the unit's file. For a drop-in, that is the parent of its own directory. */
  get folder(): string {
    return dirname(this.#owner === undefined ? this.#location : dirname(this.#location));
  }

  /** Returns the file system with the open documents overlaid. */
  static #diskOf(open: Iterable<UnitDocument>): UnitFileSystem {
    return diskWith(new Map(Array.from(open, (one) => [one.#location, one.file.text])));
  }

  /** Protocol positions count from 0. */
  offsetAt({ line, character }: { readonly line: number; readonly character: number }): number {
    const { text } = this.file;
    let start = 0;
    for (let at = 0; at < line; at++) {
      const end = text.indexOf("\n", start);
      if (end === -1) return text.length;
      start = end + 1;
    }
    return Math.min(start + character, text.length);
  }
}

/** Derives a name for an untitled buffer from its sections, which determine the unit type. */
function nameBySections({ sections }: UnitFile): string {
  const names = sections.map(({ name }) => `untitled.${name.toLowerCase()}`);
  return names.find(isQuadletName) ?? names.find(isValidUnitName) ?? "untitled.service";
}
