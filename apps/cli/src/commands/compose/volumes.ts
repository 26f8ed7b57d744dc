import { type Client, ClientError } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { type BindPlan, bindVolumePrefix, copyOptions } from "@flotilla/compose/convert";
import { packPath } from "@flotilla/image/build/context";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { TransferProgress } from "../images/progress.js";
import type { DeployedService } from "./deployed.js";
import { ifAbsent, ownedBy } from "./ownership.js";

/**
 * Creates the volume of a local path as a copy of it, with its owners, modes and times. Returns the ID
 * of its machine, which the cluster chooses if none is given.
 */
export async function seedVolume(
  { api, output }: Context,
  { source, shown, volume, isFile, isShared, hasContent, content }: BindPlan,
  machine: string | undefined,
): Promise<string> {
  if (hasContent) await output.say(`Copying ${printable(shown)} to volume ${volume}\n`);
  using progress = new TransferProgress(process.stderr, { quiet: !hasContent });
  const skip = isShared ? [".git", ...content.skip] : content.skip;
  const name = isFile ? "content" : ".";
  const archive = packPath(source, { ...copyOptions({ ...content, skip }), name });
  try {
    const options = machine === undefined ? {} : { machine };
    return (await api.volumes.restore(volume, progress.count("copying", archive), options)).machine;
  } catch (error) {
    const unreadable =
      "run up as a user who can read it, or move it away to start with an empty volume";
    throw new CliError(`cannot copy ${shown} to volume ${volume}: ${messageOf(error)}`, {
      hint: (ClientError.is(error) && error.status !== undefined && error.hint) || unreadable,
      cause: error,
    });
  }
}

/** A project's volumes, by what `down -v` does with them. */
export interface ProjectVolumes {
  /** The declared and anonymous volumes, which it deletes. */
  readonly volumes: readonly string[];
  /** The volumes of bind mounts. They may hold the only copy of data that Docker would keep. */
  readonly kept: readonly string[];
  /** The declared volumes that the project does not own, which it keeps too. */
  readonly foreign: readonly string[];
  /** The other volumes that it keeps, each with the reason. */
  readonly spared: ReadonlyMap<string, string>;
}

/** Returns the volumes of a project by the cluster's record, except those of inactive profiles. */
export async function projectVolumes(
  api: Client,
  project: Project,
  deployed: readonly DeployedService[],
): Promise<ProjectVolumes> {
  const [owns, all, known] = await Promise.all([
    ownedBy(api, project.name),
    api.volumes.list(),
    api.projects.get(project.name).catch(ifAbsent),
  ]);
  const declared = Object.values(project.volumes).flatMap((one) => (one.external ? [] : one.name));
  const stems = [...Object.keys(project.services), ...deployed.map(({ service }) => service)]
    .filter((service) => !project.disabledServices.includes(service))
    .map((service) => `${project.name}-${service}`);
  // A cluster without projects has only its units to go by.
  const others = (owns ? [] : await api.units()).filter(
    ({ compose }) => compose?.project !== project.name,
  );
  const isOwnUnit = (unit: string): boolean => {
    const stem = unit.replace(/(@\d+)?\.service$/, "");
    const isOwned = owns ? owns.unit?.includes(stem) : !others.some(({ name }) => name === unit);
    return isOwned === true && stems.includes(stem);
  };
  const [volumes, kept, foreign] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const external = Object.values(project.volumes).flatMap((one) => (one.external ? one.name : []));
  const spared = new Map<string, string>();
  for (const { name, anonymous, units, state } of all) {
    const isOwned = owns === undefined || owns.volume?.includes(name);
    const hasOwner = anonymous
      ? units.some((unit) => owns?.unit?.includes(unit.replace(/(@\d+)?\.service$/, "")))
      : owns?.volume?.includes(name);
    if (external.includes(name)) spared.set(name, "it is external");
    else if (hasOwner && state !== "deleting")
      spared.set(name, "no active service of the file uses it");
    if (anonymous) {
      if (units.length > 0 && units.every(isOwnUnit)) volumes.add(name);
    } else if (known?.copy) {
      // Its volumes may have other names than in the file, and none has data that Docker would keep.
      if (isOwned && state !== "deleting") volumes.add(name);
    } else if (name.startsWith(bindVolumePrefix(project.name))) {
      if (isOwned && state !== "deleting") kept.add(name);
    } else if (declared.includes(name)) {
      if (isOwned) volumes.add(name);
      else if (state !== "deleting") foreign.add(name);
    }
  }
  for (const name of [...volumes, ...kept]) spared.delete(name);
  return { volumes: [...volumes], kept: [...kept], foreign: [...foreign], spared };
}

/** Returns the lines that name the kept volumes of bind mounts and the command that deletes them. */
export function keptText(kept: readonly string[]): string {
  if (kept.length === 0) return "";
  const command = `flotilla volume rm ${kept.join(" ")}`;
  const text =
    "The data of bind mounts is kept, as in Docker. To delete it, except for a machine's own paths:";
  return `${text}\n  ${command}\n`;
}
