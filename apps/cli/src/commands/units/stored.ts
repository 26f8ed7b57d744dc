import { statSync } from "node:fs";
import { basename, delimiter, dirname, resolve } from "node:path";
import { limitedFileSystem } from "@flotilla/deploy/internal/units";
import {
  compilePattern,
  isValidUnitName,
  mangleUnitName,
  type StoredUnit,
  UnitStore,
  UnitsError,
} from "@flotilla/units";
import { CliError, Exit } from "../../errors.js";
import { isDataFormat, showData } from "../../output/output.js";
import { printError, printOut } from "./terminal.js";

export interface StoreOptions {
  /** A search path to use instead of systemd's, in the format of PATH. */
  readonly path?: string;
  /** An alternative root directory, such as that of a container or image. */
  readonly root?: string;
}

export interface CatOptions extends StoreOptions {
  readonly output: string;
}

export function openStore({ path, root }: StoreOptions): UnitStore {
  const folders = path?.split(delimiter).filter(Boolean);
  // The working directory has no meaning below an alternative root.
  const paths = folders?.map((one) => resolve(root === undefined ? "." : "/", one));
  return new UnitStore({
    fileSystem: limitedFileSystem(root === undefined ? {} : { root }),
    ...(paths && { paths }),
  });
}

/**
 * Loads units by abbreviated name or pattern: `web` is web.service, `/home` is home.mount, and
 * `web*` is a glob.
 */
export function loadNamed(store: UnitStore, texts: readonly string[]): readonly StoredUnit[] {
  try {
    return texts.flatMap((text) => {
      const isPattern = /[*?[]/.test(text);
      if (!isPattern) refusePath(text);
      const names = isPattern ? namesLike(store, text) : [mangleUnitName(text)];
      return names.map((name) => store.load(name));
    });
  } catch (error) {
    if (UnitsError.is(error)) throw new CliError(error.message, { hint: error.hint, exitCode: 2 });
    throw error;
  }
}

function namesLike(store: UnitStore, pattern: string): readonly string[] {
  const names = store.names.filter(compilePattern(pattern)).sort();
  if (names.length > 0) return names;
  throw new CliError(`no unit file matches ${pattern}`, {
    hint: "patterns match the whole name, including the suffix: web* or *.timer",
  });
}

/**
 * Rejects a path given instead of a unit name, as `lint` would take it. An absolute directory is
 * allowed, because it can name a mount unit.
 */
function refusePath(text: string): void {
  if (!/^\.\.?$|\//.test(text)) return;
  const stat = statSync(text, { throwIfNoEntry: false });
  const isUnit = stat?.isFile() === true && isValidUnitName(basename(text));
  const isFolder = stat?.isDirectory() === true && !text.startsWith("/");
  if (!isUnit && !isFolder) return;
  const meant = isUnit ? `--path ${dirname(text)} ${basename(text)}` : `--path ${text}`;
  throw new CliError(
    `${text} is a ${isUnit ? "file" : "directory"}: this command takes unit names`,
    {
      hint: `write ${meant}`,
      exitCode: 2,
    },
  );
}

/** Reports a missing unit in systemctl's words. */
export function reportMissing({ name }: StoredUnit): Promise<void> {
  return printError(`No files found for ${name}.\n`);
}

/**
 * `units cat`: prints a unit's file and then its drop-ins, each under its path, like
 * `systemctl cat`.
 */
export async function cat(names: readonly string[], options: CatOptions): Promise<void> {
  const store = openStore(options);
  const units = loadNamed(store, names);
  if (isDataFormat(options.output)) {
    const shown = units.map((unit) => {
      return { name: unit.name, state: unit.state, files: filesOf(unit) };
    });
    await printOut(await showData(shown, options.output));
  } else {
    for (const unit of units) await catOne(unit, unit === units.find(isShown));
  }
  if (units.some(({ path }) => path === undefined)) throw new Exit(1);
}

function filesOf(unit: StoredUnit): readonly { readonly path: string; readonly text: string }[] {
  if (unit.path === undefined) return [];
  const dropIns = unit.dropIns.map(({ path, file }) => ({ path, text: file.text }));
  return [{ path: unit.path, text: unit.file?.text ?? "" }, ...dropIns];
}

/** Whether a unit has files to show. */
function isShown({ path, state }: StoredUnit): boolean {
  return path !== undefined && state !== "masked";
}

async function catOne(unit: StoredUnit, isFirst: boolean): Promise<void> {
  if (unit.path === undefined) return reportMissing(unit);
  if (unit.state === "masked") return printOut(`# Unit ${unit.name} is masked.\n`);
  const text = filesOf(unit).map((part) => `# ${part.path}\n${lineEnded(part.text)}`);
  await printOut(`${isFirst ? "" : "\n"}${text.join("\n")}`);
}

function lineEnded(text: string): string {
  return text === "" || text.endsWith("\n") ? text : `${text}\n`;
}
