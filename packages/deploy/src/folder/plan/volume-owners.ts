/**
 * Keeps two folders from sharing a volume by accident. A volume outlives its folder's units, so a config
 * file records each folder that has mounted it.
 */

import type { Client, VolumeInfo } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import { projectOfBindVolume } from "@flotilla/internal/compose";
import { labelOf } from "@flotilla/internal/node";
import { type Diagnostic, formatDiagnostic } from "@flotilla/units";
import type { DeployContext } from "../../context.js";
import { DeployError } from "../../errors.js";
import type { DeployWarning } from "../../events.js";
import { ifAbsent } from "../../project/ownership.js";
import type { Draft, Line } from "../compiler/draft.js";
import { draftsOf, type Folder } from "../compiler/folder.js";
import { volumesOf } from "../compiler/groups.js";
import { type Deployed, readMembers, SECTION } from "./deployed.js";

/** The name of a record is `FOLDER.VOLUME.folder-volume`. A folder's name has no dots. */
const RECORD = /^([^.]+)\.(.+)\.folder-volume$/;

/** A volume that a folder mounts, and the cluster's knowledge of it. */
interface Claim {
  readonly name: string;
  /** A unit that mounts it. */
  readonly draft: Draft;
  readonly volume: VolumeInfo | undefined;
  /** The folders that have mounted a volume of this name. */
  readonly owners: readonly string[];
}

/**
 * Throws if the folder would begin to mount the data of others without a `SharedVolume=`. It changes nothing.
 *
 * @returns the step that records the folder's volumes, to run before its units start
 */
export async function claimVolumes(
  { api, warn }: DeployContext,
  folder: Folder,
  deployed: Deployed,
): Promise<() => Promise<void>> {
  const own = labelOf(folder.name);
  const claims = await readClaims(api, folder);
  const mounted = new Set([...deployed.values()].flatMap(({ draft }) => volumesOf(draft)));
  const shared = sharedVolumes(folder);

  const errors: Diagnostic[] = [];
  const obsolete: string[] = [];
  for (const claim of claims.filter(({ name }) => !mounted.has(name) && !shared.has(name))) {
    const { name, volume, owners } = claim;
    // The folder has had this volume before, and so has whoever shared it then.
    if (volume !== undefined && owners.includes(own)) continue;

    const others = owners.filter((owner) => owner !== own);
    const users = (await usersOf(api, claim, others)).filter((unit) => !deployed.has(unit));
    if (users.length > 0) errors.push(inUse(claim, users));
    else if (volume === undefined) obsolete.push(...others.map((other) => recordOf(other, name)));
    else if (others.length > 0) errors.push(leftBehind(claim, others));
    else warn(unknownOrigin(name));
  }
  if (errors.length > 0) {
    throw new DeployError(
      "unit-differs",
      `cannot use ${folder.directory}: it would share data with others`,
      {
        details: errors.flatMap((error) => formatDiagnostic(error).split("\n")),
      },
    );
  }

  return async () => {
    for (const record of obsolete) await api.secrets.remove("config", record).catch(ifAbsent);
    for (const { name } of claims.filter(({ owners }) => !owners.includes(own))) {
      const text = `The folder ${folder.name} has mounted volume ${name}.\n`;
      await api.secrets.set("config", recordOf(own, name), text);
    }
  };
}

async function readClaims(api: Client, folder: Folder): Promise<Claim[]> {
  const mounting = new Map<string, Draft>();
  for (const draft of folder.units.flatMap(draftsOf)) {
    for (const name of claimedBy(draft, folder)) if (!mounting.has(name)) mounting.set(name, draft);
  }
  if (mounting.size === 0) return [];

  const [volumes, configs] = await Promise.all([api.volumes.list(), api.secrets.list("config")]);
  const present = volumes.filter(({ state }) => state !== "orphaned" && state !== "deleting");
  return [...mounting].map(([name, draft]) => ({
    name,
    draft,
    volume: present.find((volume) => volume.name === name),
    owners: configs.flatMap((config) => {
      const [, owner, label] = RECORD.exec(config.name) ?? [];
      return owner !== undefined && label === labelOf(name) ? owner : [];
    }),
  }));
}

/** Lists a unit's named volumes, except those of local paths, which have the folder's name. */
function claimedBy(draft: Draft, folder: Folder): string[] {
  const names = volumesOf(draft).filter((name) => projectOfBindVolume(name) !== folder.name);
  if (!draft.name.isTemplate) return names;
  // A name with the instance in it is complete only in that instance.
  return names.filter((name) => mountLines(draft).some(({ value }) => namesVolume(value, name)));
}

/** Lists the units that mount a volume. One that does not exist yet may be awaited by another folder. */
async function usersOf(api: Client, claim: Claim, owners: readonly string[]): Promise<string[]> {
  if (claim.volume !== undefined) return claim.volume.units;
  const users: string[] = [];
  for (const owner of owners) {
    for (const { name, draft } of (await readMembers(api, owner)).values()) {
      if (volumesOf(draft).includes(claim.name)) users.push(name);
    }
  }
  return users;
}

function sharedVolumes({ units }: Folder): Set<string> {
  const lines = units.flatMap(draftsOf).flatMap((draft) => {
    return draft.lines(SECTION, "SharedVolume").map(({ value }) => draft.expand(value));
  });
  return new Set(lines.flatMap((line) => line.split(/\s+/)));
}

function recordOf(owner: string, volume: string): string {
  return `${owner}.${labelOf(volume)}.folder-volume`;
}

function mountLines(draft: Draft): Line[] {
  const lines = draft.lines(draft.quadletSection ?? "Container");
  return lines.filter(({ key }) => ["Volume", "Mount", "PodmanArgs"].includes(key));
}

function namesVolume(value: string, name: string): boolean {
  return value.split(/[\s:,="]/).includes(name);
}

function inUse(claim: Claim, users: readonly string[]): Diagnostic {
  const fix = `To share it, add SharedVolume=${claim.name} to [${SECTION}].`;
  return refusal(claim, `holds the data of ${users.join(", ")}`, fix);
}

function leftBehind(claim: Claim, owners: readonly string[]): Diagnostic {
  const records = owners.map((owner) => recordOf(owner, claim.name)).join(" ");
  const fix = `To take that data over, run flotilla config rm ${records}`;
  return refusal(claim, `holds the data that the folder ${owners.join(", ")} has left`, fix);
}

function refusal({ name, draft }: Claim, cause: string, fix: string): Diagnostic {
  const line = mountLines(draft).find(({ value }) => namesVolume(draft.expand(value), name));
  return {
    severity: "error",
    code: "shared-volume",
    message: `Volume ${name} ${cause}.`,
    hint: `For data of its own, give the volume another name. ${fix}`,
    ...draft.placeOf(line),
  };
}

/** A volume that was restored for the folder looks the same as one that other units have left. */
function unknownOrigin(name: string): DeployWarning {
  const message = requested(`the folder takes over the existing volume ${name}, with its data`);
  return { code: "data", message, hint: "for an empty volume, give it another name" };
}
