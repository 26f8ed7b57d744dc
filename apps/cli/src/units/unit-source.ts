import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import {
  containerNameOf,
  parseUnitFile,
  parseUnitName,
  serviceNameOf,
  UNIT_TYPES,
  type UnitName,
} from "@flotilla/units";
import { CliError, messageOf } from "../errors.js";
import { readUnitBytes } from "./unit-file-limit.js";

/** What a command-line argument names: a unit, and a file that may hold it. */
export interface UnitArgument {
  readonly name: UnitName;
  /** The argument as a path, with the suffix that the name got. */
  readonly path: string;
}

/**
 * `web@1`, `web@1.service` or `some/folder/web@1.service`: without a unit type it is a service.
 * `web@1.container` names `web@1.service`.
 */
export function unitArgument(text: string): UnitArgument {
  const typed = [...UNIT_TYPES, "container"].some((type) => text.endsWith(`.${type}`));
  const path = typed ? text : `${text}.service`;
  try {
    return { name: parseUnitName(serviceNameOf(basename(path))), path };
  } catch (error) {
    throw new CliError(messageOf(error), { code: "bad-unit", cause: error });
  }
}

/** The unit's own file, where there is one. */
export function readUnitFile({ path }: UnitArgument): string | undefined {
  return readEither(path);
}

/** The template's file beside it, where there is one. */
export function readTemplateFile({ name, path }: UnitArgument): string | undefined {
  if (name.template === undefined) return undefined;
  const own = isContainerPath(path) ? containerNameOf(name.template) : undefined;
  return readEither(join(dirname(path), own ?? name.template));
}

/** Tells whether an argument was written with `.container`. */
export function isContainerPath(path: string): boolean {
  return serviceNameOf(path) !== path;
}

/** A service without a `.service` file may have a `.container` file. */
function readEither(path: string): string | undefined {
  const found = [path, containerNameOf(path)].find((one) => one !== undefined && existsSync(one));
  if (found === undefined) return undefined;
  const text = read(found);
  const isSection = ({ name }: { readonly name: string }): boolean => name === "Container";
  // The cluster sees only the service's name, and would run an ExecStart= on the host.
  if (isContainerPath(found) && !parseUnitFile(text).sections.some(isSection)) {
    throw new CliError(`${found} has no [Container] section`, {
      code: "bad-unit",
      hint: "add [Container] with an Image=, or rename the file to end in .service",
    });
  }
  return text;
}

function read(path: string): string {
  const bytes = readUnitBytes(path);
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (error) {
    throw new CliError(`${path}: not UTF-8`, { code: "bad-unit", cause: error });
  }
}
