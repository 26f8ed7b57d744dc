import type { Client } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { type BindPlan, bindVolumePrefix } from "@flotilla/compose/convert";
import { packPath } from "@flotilla/image/build/context";
import type { Context } from "../../context.js";
import { CliError, messageOf } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { TransferProgress } from "../images/progress.js";
import type { DeployedService } from "./deployed.js";

/** Returns the names of the volumes that exist on some machine. */
export async function volumeNames(api: Client): Promise<ReadonlySet<string>> {
  const volumes = await api.volumes.list();
  const existing = volumes.filter(({ state }) => state !== "pending" && state !== "deleting");
  return new Set(existing.map(({ name }) => name));
}

/** Creates the volume of a pinned bind mount as a copy of the local path, with its owners. */
export async function seedVolume({ api, output }: Context, bind: BindPlan): Promise<void> {
  const { source, shown, volume, isFile } = bind;
  await output.say(`Copying ${printable(shown)} to volume ${volume}\n`);
  using progress = new TransferProgress(process.stderr);
  const archive = packPath(source, isFile ? { name: "content" } : {});
  try {
    await api.volumes.restore(volume, progress.count("copying", archive));
  } catch (error) {
    throw new CliError(`cannot copy ${shown} to volume ${volume}: ${messageOf(error)}`, {
      hint: "run up as a user who can read it, or move it away to start with an empty volume",
      cause: error,
    });
  }
}

/** Returns the volumes that `down -v` deletes: the declared, pinned and anonymous ones. */
export async function projectVolumes(
  api: Client,
  project: Project,
  deployed: readonly DeployedService[],
): Promise<string[]> {
  const declared = Object.values(project.volumes);
  const services = [...Object.keys(project.services), ...deployed.map(({ service }) => service)];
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
  const own = (await api.volumes.list()).filter(({ name, anonymous, units }) => {
    if (anonymous) return units.length > 0 && units.every(isOwnUnit);
    const volume = declared.find((one) => one.name === name);
    return volume ? !volume.external : name.startsWith(bindVolumePrefix(project.name));
  });
  return [...new Set(own.map(({ name }) => name))];
}
