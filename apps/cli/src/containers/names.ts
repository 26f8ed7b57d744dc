import type { Client } from "@flotilla/client";
import {
  type DockerContainer,
  dockerContainers,
  isExpired,
  matchContainers,
} from "@flotilla/client/internal/docker";
import { readSnapshot, type Snapshot } from "@flotilla/deploy/internal/light";
import { CliError } from "../errors.js";
import { printable } from "../output/printable.js";

export { type DockerContainer, isExpired };

/** Returns the containers of projects and of the `run` commands. */
export function containersIn({ units, states }: Snapshot): DockerContainer[] {
  return units.flatMap((unit) => dockerContainers(unit, states));
}

/** Lists the containers that Docker would have. */
export async function listContainers(api: Client): Promise<DockerContainer[]> {
  return containersIn(await readSnapshot(api)).filter((one) => !isExpired(one));
}

/** Like {@link listContainers}, without those of folders of units, which Docker cannot take over. */
export async function listMovableContainers(api: Client): Promise<DockerContainer[]> {
  return (await listContainers(api)).filter(({ unit }) => unit.folder === undefined);
}

/** Throws unless a name is one that Docker accepts. */
export function checkName(kind: string, name: string): void {
  if (/^[a-zA-Z0-9][\w.-]*$/.test(name)) return;
  const hint = "use letters, digits, _, . and -";
  throw new CliError(`invalid ${kind} name ${JSON.stringify(name)}`, { hint });
}

/** Finds a container by its name, its unit, `PROJECT-SERVICE-N`, or the start of its ID. */
export function findContainer(
  all: readonly DockerContainer[],
  given: string,
): DockerContainer | undefined {
  const found = matchContainers(all, given);
  if (found.length <= 1) return found[0];
  throw new CliError(printable(`the container name ${given} is ambiguous`), {
    code: "ambiguous",
    details: found.map((one) => {
      const name = one.unit.global
        ? one.name
        : one.unit.name.replace(/\.service$/, "").replace("@", "-");
      return printable(`${one.id.slice(0, 12)}  ${name}`);
    }),
    hint: "use one of these IDs",
  });
}

/** Like {@link findContainer}, but throws if there is none. */
export function getContainer(all: readonly DockerContainer[], given: string): DockerContainer {
  const found = findContainer(all, given);
  if (found !== undefined) return found;
  const hint = "flotilla docker ps -a lists the containers";
  throw new CliError(printable(`No such container: ${given}`), { code: "not-found", hint });
}

/** Returns the container that the argument of a unit command names, unless a unit has that name. */
export async function containerInPlaceOf(
  api: Client,
  given: string,
): Promise<DockerContainer | undefined> {
  if (!/^\w[\w.-]*$/.test(given) || given.endsWith(".service")) return undefined;
  const units = await api.units();
  if (units.some(({ name }) => name === given || name === `${given}.service`)) return undefined;
  if (containersIn({ units, states: [] }).length === 0) return undefined;
  return findContainer(containersIn({ units, states: await api.states() }), given);
}
