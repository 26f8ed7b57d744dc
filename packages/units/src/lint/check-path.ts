import { readFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { findDropIns, isMasked } from "../load/drop-ins.js";
import { folderNames } from "../load/search-path.js";
import { checkDropIn, checkUnit } from "../model/load.js";
import { isValidUnitName } from "../names/unit-name.js";
import { decodeUnitFile } from "../node/decode.js";
import { nodeFileSystem } from "../node/file-system.js";
import { ownerOfDropIn } from "../node/find-files.js";
import { quadletDropIns } from "../quadlet/drop-ins.js";
import { checkQuadlet, checkQuadletDropIn, isQuadletName } from "../quadlet/load.js";
import { parseUnitFile } from "../syntax/parse.js";
import type { UnitFile } from "../syntax/tree.js";
import type { Diagnostic } from "../types.js";

/** The diagnostics of one path, and the files that they refer to. */
export interface CheckedPath {
  readonly diagnostics: readonly Diagnostic[];
  readonly files: readonly UnitFile[];
}

/** Checks a unit or Quadlet file together with the drop-ins beside it, or a drop-in alone. */
export function checkPath(path: string): CheckedPath {
  const file = read(path);
  const [name, folder, owner] = [basename(path), dirname(resolve(path)), ownerOfDropIn(path)];
  if (owner !== undefined) {
    const check = isQuadletName(owner) ? checkQuadletDropIn : checkDropIn;
    return { diagnostics: check(owner, file), files: [file] };
  }
  const dropIns = dropInsOf(name, folder).map((one) =>
    read(join(dirname(path), relative(folder, one))),
  );
  const check = isQuadletName(name) ? checkQuadlet : checkUnit;
  return { diagnostics: check(name, file, { dropIns }), files: [file, ...dropIns] };
}

function dropInsOf(name: string, folder: string): readonly string[] {
  const fileSystem = nodeFileSystem();
  if (isQuadletName(name)) return quadletDropIns(name, folder, fileSystem);
  if (!isValidUnitName(name)) return [];
  const folders = folderNames(name).map((own) => `${folder}/${own}.d`);
  return findDropIns(fileSystem, folders).filter((path) => !isMasked(fileSystem, path));
}

function read(path: string): UnitFile {
  return parseUnitFile(decodeUnitFile(readFileSync(path)), { file: join(path) });
}
