/** Finds the local edits that a command does not apply. A command that meets one must not report success. */

import { existsSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import type { Client, UnitDetail } from "@flotilla/client";
import type { PreparedFolder } from "@flotilla/deploy/internal";
import {
  claimingFolder,
  dropInOwner,
  dropInsOf,
  folderNameOf,
  folderOf,
  hasContainerSection,
  isDirectory,
  isIncluded,
  isSameFile,
  readTemplateFile,
  readUnitFile,
  type UnitArgument,
  unitArgument,
} from "@flotilla/deploy/internal/units";
import { serviceNameOf } from "@flotilla/units";
import type { UnitContext } from "../cluster-units/outcome.js";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";

/**
 * Returns an error if the local files of an argument differ from the cluster's version of the unit or its
 * template. `fix` names the option that would apply the unit's own file.
 */
export async function unappliedEdit(
  context: Context,
  unit: UnitArgument,
  known: UnitDetail,
  fix?: string,
): Promise<CliError | undefined> {
  const own = readUnitFile(unit);
  const local = own ?? readTemplateFile(unit);
  if (local === undefined)
    return known.name === unit.name.name ? strayDropIn(unit, known) : undefined;

  const folder = folderOf(known);
  if (folder !== undefined) {
    const isEdited = await isEditedInFolder(context, known, unit.path);
    return isEdited ? differs(known, unit.path, folderHint(folder)) : undefined;
  }
  if (isSameFile(known, local)) return undefined;

  const path = own === undefined ? unit.path.replace(/@[^/\\]*(?=\.\w+$)/, "@") : unit.path;
  const how = (own !== undefined && fix) || `flotilla deploy ${path}`;
  return differs(known, path, `use ${how} to apply the file`);
}

/** Tells whether the folder of the file at `path` would give a unit another version than it has. */
async function isEditedInFolder(
  context: Context,
  known: UnitDetail,
  path: string,
): Promise<boolean> {
  let directory = dirname(path);
  // The file may be in a subdirectory of its folder.
  while (folderNameOf(directory) !== folderOf(known)) {
    const parent = resolve(directory, "..");
    if (parent === resolve(directory)) return true;
    directory = parent;
  }

  const { units } = await prepareSilently(context, directory);
  return units.find(({ name }) => name === (known.pod ?? known.name))?.isEdited ?? true;
}

/** Compiles a folder for a command on one of its units, without the warnings about the others. */
export async function prepareSilently(
  context: Context,
  directory: string,
): Promise<PreparedFolder> {
  const { prepareFolder } = await import("@flotilla/deploy/internal");
  const { api, consent } = context;
  const silent = { api, consent, report: () => undefined, warn: () => undefined };
  return prepareFolder(silent, directory, { replace: false });
}

/** Adds a failure for each argument whose local file differs from the cluster's, for commands that send none. */
export async function reportUnappliedEdits(
  context: UnitContext,
  args: readonly string[],
): Promise<void> {
  // A bare name asks for the cluster's unit, as after a rollback.
  for (const unit of args.filter((arg) => existsSync(arg) && !isDirectory(arg)).map(unitArgument)) {
    const known = await context.api.findUnit(unit.name.name);
    const edit = known && (await unappliedEdit(context, unit, known));
    if (edit !== undefined) context.failures.push(edit);
  }
}

/** Throws if a unit belongs to a folder. Alone, its file would lose its paths, networks and placement. */
export async function refuseFolderMember(api: Client, unit: UnitArgument): Promise<void> {
  const folder = await ownerOf(api, unit);
  if (folder === undefined) return;
  throw new CliError(`cannot deploy ${unit.name.name} alone: it belongs to a folder`, {
    code: "unit-differs",
    hint: folderHint(folder),
  });
}

/** Returns the name of the folder that has a unit, or has claimed it. */
async function ownerOf(api: Client, unit: UnitArgument): Promise<string | undefined> {
  const known = await api.findUnit(unit.name.name);
  if (known !== undefined) return folderOf(known);
  const directory = await claimingFolder(api, unit);
  return directory && folderNameOf(directory);
}

function folderHint(folder: string): string {
  return `run flotilla deploy with the directory of the folder ${folder}`;
}

function differs({ name }: UnitDetail, path: string, hint: string): CliError {
  const message = `unit ${name} in the cluster differs from ${path}, which was not applied`;
  return new CliError(message, { code: "unit-differs", hint });
}

function strayDropIn(unit: UnitArgument, { name, content }: UnitDetail): CliError | undefined {
  // Shared drop-ins, such as a template's, say nothing about this unit in particular.
  const unused = dropInsOf(dropInOwner(unit, hasContainerSection(content))).find(
    (path) => serviceNameOf(basename(dirname(path), ".d")) === name && !isIncluded(content, path),
  );
  if (unused === undefined) return undefined;
  return new CliError(`${unused} is not applied: no unit file lies beside it`, {
    code: "unit-differs",
    hint: "put the unit's file there, and deploy it",
  });
}
