/** Loads a folder, and refuses one that conflicts with the cluster's units. */
import { harmless } from "@flotilla/client/internal";
import type { DeployContext } from "../../context.js";
import { draftsOf, type Folder } from "../compiler/folder.js";
import { refuseTakenNames, reportProblems } from "./checks.js";
import { takenContainerNames } from "./container-names.js";
import { type Deployed, isElsewhere, originOf, readDeployed, readUnits } from "./deployed.js";
import { mistypedUnits } from "./mistyped-units.js";
import { readFolder } from "./read-folder.js";
import { refuseBrokenDependencies } from "./removed-units.js";

/** A folder as its files have it, and the cluster's version of it. */
export interface CheckedFolder {
  readonly folder: Folder;
  /** The units that were deployed from the folder. */
  readonly deployed: Deployed;
  /** Those, and the single units that it takes over. */
  readonly known: Deployed;
  /** The directory that it was first deployed from. */
  readonly origin: string;
}

/** Reads a directory and its deployed units, and reports their problems. */
export async function readChecked(
  context: DeployContext,
  directory: string,
): Promise<CheckedFolder> {
  const { api } = context;
  const deployed = await readDeployed(api, directory);
  const folder = await readFolder(context, directory, deployed);
  const clashes = [
    ...(await mistypedUnits(context, folder, deployed)),
    ...(await takenContainerNames(context, folder, deployed)),
  ];
  reportProblems(context, { ...folder, diagnostics: [...folder.diagnostics, ...clashes] });

  const origin = originOf(directory, deployed);
  if (isElsewhere(directory, deployed)) {
    // The plan of the paths refuses a copy that has data of its own.
    const text = `${directory} is taken for a copy of ${origin}, which has the same name`;
    context.warn({ code: "folder", message: harmless(text) });
  }

  const names = folder.units.flatMap(draftsOf).map(({ name }) => name.name);
  const newNames = names.filter((name) => !deployed.has(name));
  const namesakes = await readUnits(api, newNames);
  await refuseTakenNames(api, folder, namesakes);
  await refuseBrokenDependencies(context, folder, deployed);
  return { folder, deployed, known: new Map([...deployed, ...namesakes]), origin };
}
