import { basename } from "node:path";
import { messageOf } from "@flotilla/internal";
import { parseUnitName, serviceNameOf, UNIT_TYPES, type UnitName } from "@flotilla/units";
import { DeployError } from "../errors.js";

/** A parsed command-line argument: a unit name, and the path where its file may be. */
export interface UnitArgument {
  readonly name: UnitName;
  /** The argument as a path, with the suffix that the name got. */
  readonly path: string;
}

/**
 * `web@1`, `web@1.service` or `some/folder/web@1.service`: without a unit type it is a service.
 * `web@1.container` names `web@1.service`, and `web@1.pod` names `web-pod@1.service`.
 */
export function unitArgument(text: string): UnitArgument {
  if (text.endsWith("/")) {
    throw new DeployError("bad-unit", `${text} names a folder, but this command takes units`, {
      hint: "name the folder's units; flotilla list-units lists them",
    });
  }
  const typed = [...UNIT_TYPES, "container", "pod"].some((type) => text.endsWith(`.${type}`));
  const path = typed ? text : `${text}.service`;
  try {
    return { name: parseUnitName(serviceNameOf(basename(path))), path };
  } catch (error) {
    throw new DeployError("bad-unit", messageOf(error), { cause: error });
  }
}
