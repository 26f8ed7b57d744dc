import { type Client, ClientError } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { type BindPlan, bindVolumePrefix } from "@flotilla/compose/convert";
import { packPath } from "@flotilla/image/build/context";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { TransferProgress } from "../images/progress.js";
import type { DeployedService } from "./deployed.js";
import { copyOptions } from "./local-files.js";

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
}

/** Returns the volumes that belong to a project, except those of inactive profiles. */
export async function projectVolumes(
  api: Client,
  project: Project,
  deployed: readonly DeployedService[],
): Promise<ProjectVolumes> {
  const declared = Object.values(project.volumes);
  const services = [
    ...Object.keys(project.services),
    ...deployed.map(({ service }) => service),
  ].filter((service) => !project.disabledServices.includes(service));
  const others = new Set(
    (await api.units()).flatMap(({ name, compose }) =>
      compose?.project === project.name ? [] : name,
    ),
  );
  const isOwnUnit = (unit: string): boolean =>
    !others.has(unit) &&
    services.some(
      (service) => `${project.name}-${service}` === unit.replace(/(@\d+)?\.service$/, ""),
    );
  const volumes = new Set<string>();
  const kept = new Set<string>();
  for (const { name, anonymous, units, state } of await api.volumes.list()) {
    if (anonymous) {
      if (units.length > 0 && units.every(isOwnUnit)) volumes.add(name);
    } else if (name.startsWith(bindVolumePrefix(project.name))) {
      if (state !== "deleting") kept.add(name);
    } else if (declared.some((one) => one.name === name && !one.external)) volumes.add(name);
  }
  return { volumes: [...volumes], kept: [...kept] };
}

/** Returns the lines that name the kept volumes of bind mounts and the command that deletes them. */
export function keptText(kept: readonly string[]): string {
  if (kept.length === 0) return "";
  const command = `flotilla volume rm ${kept.join(" ")}`;
  const text =
    "The data of bind mounts is kept, as in Docker. To delete it, except for a machine's own paths:";
  return `${text}\n  ${command}\n`;
}
