import { randomBytes } from "node:crypto";
import type { Client, VolumeInfo } from "@flotilla/client";
import { projectOfBindVolume } from "@flotilla/internal/compose";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { ifAbsent } from "../compose/ownership.js";
import { labelsText } from "../compose/ps.js";
import { hasLabel, hasName, type Listing, type ListOptions, printList } from "./listing.js";
import { forEach, refuseName, sortedMap, type Verb } from "./shared.js";

/** `units` has only those that exist. */
type Volume = VolumeInfo & { readonly labels: Readonly<Record<string, string>> };

const VOLUMES: Listing<Volume> = {
  columns: { Driver: "DRIVER", Name: "VOLUME NAME" },
  fields: {
    Name: ({ name }) => name,
    Driver: () => "local",
    Labels: ({ labels }) => labelsText(labels),
    Machine: ({ machineName }) => machineName,
  },
  filters: {
    dangling: ({ units }, value) => (units.length === 0) === /^(true|1)$/.test(value),
    label: hasLabel,
    name: hasName,
  },
};

/** Leaves out orphaned copies, and the data of bind mounts, which no command of Docker deletes. */
async function listVolumes(api: Client): Promise<Volume[]> {
  const existing = new Set((await api.units()).map(({ name }) => name));
  const projects = await Promise.all(
    (await api.projects.list()).map(({ name }) => api.projects.get(name).catch(ifAbsent)),
  );
  const volumes: Record<string, Volume> = {};
  for (const copy of await api.volumes.list()) {
    const { name, state, units } = copy;
    if (state === "orphaned" || state === "deleting" || projectOfBindVolume(name)) continue;
    const project = projects.find((one) => one?.owns.volume?.includes(name))?.name;
    const labels = project ? { "com.docker.compose.project": project } : {};
    volumes[name] = { ...copy, labels, units: units.filter((unit) => existing.has(unit)) };
  }
  return [...sortedMap(volumes).values()];
}

/** Returns the result of `volume inspect`. It has no `Mountpoint`: that may be on another machine. */
export async function volumeObject(api: Client, Name: string): Promise<object | undefined> {
  const volume = (await listVolumes(api)).find(({ name }) => name === Name);
  return volume && { Driver: "local", Labels: sortedMap(volume.labels), Name, Scope: "local" };
}

/** `flotilla docker volume ls`. */
export const ls: Verb<ListOptions> = async ({ context }, _, options) =>
  printList(context, await listVolumes(context.api), VOLUMES, options);

/** `flotilla docker volume create`. */
export const create: Verb<{ name?: string }> = async ({ context }, [given], options) => {
  const name = given ?? options.name ?? randomBytes(32).toString("hex");
  await context.api.volumes
    .create(name, {})
    .catch((error) => refuseName(context, "volume", name, error));
  await context.output.write(`${name}\n`);
};

/** `flotilla docker volume rm`. As in Docker, `--force` only ignores missing volumes. */
export const rm: Verb<{ force?: boolean }> = async ({ context }, names, { force }) => {
  const volumes = await listVolumes(context.api);
  await forEach(context, names, async (name) => {
    const users = volumes.find((one) => one.name === name)?.units;
    if (users === undefined && !force) throw new CliError(printable(`no such volume: ${name}`));
    if (users?.length) {
      const hint = "remove those containers first, even if they are stopped";
      throw new CliError(`cannot remove ${name}: volume is in use by ${users.join(", ")}`, {
        hint,
      });
    }
    if (users !== undefined) await context.api.volumes.remove(name);
    await context.output.write(`${name}\n`);
  });
};
