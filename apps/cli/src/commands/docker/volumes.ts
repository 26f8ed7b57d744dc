import { randomBytes } from "node:crypto";
import type { Client } from "@flotilla/client";
import { type DockerVolume, dockerVolumes, inspectVolume } from "@flotilla/client/internal/docker";
import { CliError } from "../../errors.js";
import { renamerFor } from "../../output/display-names.js";
import { printable } from "../../output/printable.js";
import { labelsText } from "../../projects/docker-listing.js";
import { hasLabel, hasName, type Listing, type ListOptions, printList } from "./listing.js";
import { refuseName } from "./own-project.js";
import { readOwners } from "./owners.js";
import { forEach, type Verb } from "./verb.js";

const VOLUMES: Listing<DockerVolume> = {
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

async function listVolumes(api: Client): Promise<DockerVolume[]> {
  const [units, copies, ownerOf] = await Promise.all([
    api.units(),
    api.volumes.list(),
    readOwners(api, "volume"),
  ]);
  const existing = new Set(units.map(({ name }) => name));
  return dockerVolumes({ copies, ownerOf, hasUnit: (unit) => existing.has(unit) });
}

/** Returns the result of `volume inspect`. */
export async function volumeObject(api: Client, given: string): Promise<object | undefined> {
  const volume = (await listVolumes(api)).find(({ name }) => name === given);
  return volume && inspectVolume(volume);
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
      const rename = await renamerFor(context.api, users);
      const containers = users.map(rename).join(", ");
      throw new CliError(`cannot remove ${name}: volume is in use by ${containers}`, { hint });
    }
    if (users !== undefined) await context.api.volumes.remove(name);
    await context.output.write(`${name}\n`);
  });
};
