import type { Client } from "@flotilla/client";
import { CliError } from "../../../errors.js";
import {
  containersIn,
  type DockerContainer,
  isExpired,
  listContainers,
} from "../../docker/names.js";
import { ClusterPoller } from "../up/cluster-poller.js";

/** How long another command may take to give a name up. */
const GIVE_WAY_MS = 60_000;

/** Throws if a container has the name. Returns the check to make between a unit's creation and its start. */
export async function guardName(
  api: Client,
  name: string,
): Promise<(unit: string) => Promise<void>> {
  const other = (await listContainers(api)).find((one) => one.name === name);
  if (other) throw nameInUse(other);
  return (unit) => winName(api, unit);
}

/**
 * Makes sure that a unit that has been created, but not started, is the only container with its name.
 * Otherwise it destroys the unit and throws. Of two commands that do this at once, the one that has
 * created its unit later always sees the other.
 */
async function winName(api: Client, unit: string): Promise<void> {
  using poller = new ClusterPoller(api);
  for (const deadline = performance.now() + GIVE_WAY_MS; ; ) {
    const all = containersIn(await poller.next());
    const own = all.find((one) => one.unit.name === unit);
    const rivals = all.filter((one) => one !== own && one.name === own?.name && !isExpired(one));
    const [rival] = rivals;
    if (rival === undefined) return;
    // If none has started, the order of their units decides which ones give way.
    const mayGiveWay = rivals.every((one) => one.unit.name > unit && one.unit.desired === "loaded");
    if (mayGiveWay && performance.now() < deadline) continue;
    await api.destroy(unit);
    throw nameInUse(rival);
  }
}

function nameInUse({ name, id }: DockerContainer): CliError {
  const message = `the container name "/${name}" is already in use by container "${id}"`;
  return new CliError(message, { hint: "remove that container, or choose another name" });
}
