/** Finds a folder's units in the cluster. Each has an [X-Folder] section. */
import { basename, resolve } from "node:path";
import { type Client, ClientError, type UnitDetail } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import { concurrently } from "@flotilla/internal";
import { parseUnitFile, parseUnitName } from "@flotilla/units";
import { DeployError } from "../../errors.js";
import { Draft } from "../compiler/draft.js";
import { SECTION } from "../compiler/folder.js";
import { folderNameOf, unitFilesIn } from "../compiler/listing.js";
import { findTree, unitFilesBelow } from "../compiler/tree/tree.js";

export { SECTION };

/** A unit in the cluster. */
export interface DeployedUnit extends UnitDetail {
  /** Its file without pins. */
  readonly source: string;
  readonly draft: Draft;
}

/** Units by name. The containers of pods are among them. */
export type Deployed = ReadonlyMap<string, DeployedUnit>;

export function asDeployed(unit: UnitDetail): DeployedUnit {
  const { source } = splitPins(unit.content);
  const file = parseUnitFile(source, { file: unit.name });
  return { ...unit, source, draft: new Draft(parseUnitName(unit.name), [file]) };
}

/** Returns the name of the folder that a unit was started from, if any. */
export function folderOf(unit: UnitDetail): string | undefined {
  if (!unit.content.includes(SECTION)) return undefined;
  return asDeployed(unit).draft.value(SECTION, "Name");
}

/** Reads a unit, unless it does not exist, or is outside the project of a limited caller. */
export function findVisibleUnit(api: Client, name: string): Promise<UnitDetail | undefined> {
  return api.findUnit(name).catch((error) => {
    if (!ClientError.is(error) || error.status !== 403) throw error;
    return undefined;
  });
}

/** Reads those of the named units that exist. */
export async function readUnits(api: Client, names: readonly string[]): Promise<Deployed> {
  const found: DeployedUnit[] = [];
  await concurrently(names, async (name) => {
    const unit = await findVisibleUnit(api, name);
    if (unit !== undefined) found.push(asDeployed(unit));
  });
  found.sort((a, b) => (a.name < b.name ? -1 : 1));
  return new Map(found.map((unit) => [unit.name, unit]));
}

/** Reads the units of the folder with this name. */
export async function readMembers(api: Client, folder: string): Promise<Deployed> {
  const units = await api.units();
  const names = units.filter((unit) => unit.folder === folder).map(({ name }) => name);
  return readUnits(api, names);
}

/**
 * Returns the directory that a folder was first started from, in a form that fits a unit's line. It never
 * changes, so another checkout restarts nothing.
 */
export function originOf(directory: string, deployed: Deployed): string {
  const [recorded] = [...deployed.values()].flatMap(
    ({ draft }) => draft.value(SECTION, "Origin") ?? [],
  );
  return recorded ?? pathOf(directory);
}

/** Tells whether a directory is another checkout of a folder, or only has the same name. */
export function isElsewhere(directory: string, deployed: Deployed): boolean {
  return originOf(directory, deployed) !== pathOf(directory);
}

function pathOf(directory: string): string {
  return encodeURI(resolve(directory));
}

/** Reads a directory's units. Throws if they may belong to another application's directory of the same name. */
export async function readDeployed(api: Client, directory: string): Promise<Deployed> {
  const name = folderNameOf(directory);
  const deployed = await readMembers(api, name);
  if (deployed.size === 0) return deployed;

  const { own, unread } = findTree(directory);
  const files = own.flatMap(unitFilesIn);
  const lacksFile = ({ draft }: DeployedUnit): boolean =>
    !files.includes(draft.value(SECTION, "File") ?? "");
  // A directory that is no longer read still shows that this is the same folder.
  if ([...deployed.values()].every(lacksFile)) {
    files.push(...unitFilesBelow(unread).map((path) => basename(path)));
  }
  const withoutFile = [...deployed.values()].filter(lacksFile);
  if (withoutFile.length === 0) return deployed;

  const units = [...new Set(withoutFile.map((unit) => unit.pod ?? unit.name))].join(" ");
  if (withoutFile.length === deployed.size) {
    throw new DeployError(
      "unit-differs",
      `the cluster's folder ${name} has no file in common with ${directory}`,
      {
        hint: `rename the directory, or remove the other folder with flotilla destroy ${units}`,
      },
    );
  }
  if (!isElsewhere(directory, deployed)) return deployed;

  const origin = originOf(directory, deployed);
  throw new DeployError(
    "unit-differs",
    `the cluster's folder ${name} is from ${origin}, and has units that ${directory} lacks`,
    {
      hint: `rename the directory; if it is the same application, run flotilla destroy ${units} first`,
    },
  );
}
