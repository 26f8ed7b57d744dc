import { basename, dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { isValidUnitName, parseUnitName } from "@flotilla/units";
import { isQuadletName } from "@flotilla/units/internal";
import {
  ErrorCodes,
  RenameFile,
  ResponseError,
  TextDocumentEdit,
  type WorkspaceEdit,
} from "vscode-languageserver/node";
import type { UnitDocument } from "./document.js";
import { toRange } from "./protocol.js";
import type { FileReference } from "./references.js";

/**
 * Renames a unit or Quadlet file and its drop-in directory, and updates the references in the same
 * directory. Throws ResponseError for an invalid name.
 */
export function renameUnit(
  document: UnitDocument,
  unit: string,
  newName: string,
  open: readonly UnitDocument[],
): WorkspaceEdit {
  const path = renamedFile(document, unit, open);
  const name = basename(path);
  const problem = problemOf(name, newName);
  if (problem !== undefined) throw refused(problem);
  const target = join(dirname(path), newName);
  if (document.fileOf(newName, open) === target) throw refused(`${newName} already exists.`);
  const edits = new Map<string, TextDocumentEdit>();
  for (const reference of document.references(name, open)) {
    const newText = renamed(reference, name, newName);
    if (newText === undefined) continue;
    const uri = pathToFileURL(reference.path).href;
    const edit = edits.get(uri) ?? TextDocumentEdit.create({ uri, version: null }, []);
    edits.set(uri, edit);
    edit.edits.push({ range: toRange(reference.span), newText });
  }
  const move = (ending: string): RenameFile =>
    RenameFile.create(pathToFileURL(path + ending).href, pathToFileURL(target + ending).href);
  const moves = document.hasDropIns(name, open) ? [move(""), move(".d")] : [move("")];
  return { documentChanges: [...edits.values(), ...moves] };
}

/**
 * Returns the file to rename for a unit. Throws ResponseError if it is not in the document's
 * directory.
 */
export function renamedFile(
  document: UnitDocument,
  unit: string,
  open: Iterable<UnitDocument>,
): string {
  const path = document.fileOf(unit, open);
  if (path !== undefined && dirname(path) === document.folder) return path;
  throw refused(`${unit} has no file in this directory.`);
}

function problemOf(name: string, newName: string): string | undefined {
  const typeOf = (one: string): string => one.slice(one.lastIndexOf("."));
  const isName = isQuadletName(name) ? isQuadletName(newName) : isValidUnitName(newName);
  if (!isName) return `${JSON.stringify(newName)} is not a valid unit name.`;
  if (typeOf(newName) !== typeOf(name)) return `The new name must also end in ${typeOf(name)}.`;
  if (isQuadletName(name)) return undefined;
  if (parseUnitName(name).isTemplate === parseUnitName(newName).isTemplate) return undefined;
  return `Only a template can have an empty instance between @ and ${typeOf(name)}.`;
}

/**
 * Returns the replacement text for a reference, keeping a template's instance. Returns undefined
 * for an alias.
 */
function renamed({ unit, text }: FileReference, name: string, newName: string): string | undefined {
  const prefix = name.slice(0, name.indexOf("@.") + 1);
  if (prefix !== "" && text.startsWith(prefix)) {
    return newName.slice(0, newName.indexOf("@") + 1) + text.slice(prefix.length);
  }
  return unit === name ? newName : undefined;
}

function refused(message: string): ResponseError<void> {
  return new ResponseError(ErrorCodes.InvalidRequest, message);
}
