// Installs the guard for projects that have moved without one, or have lost a part of it.
import { containersOfProjects } from "../docker/lifecycle.js";
import { ownNetwork } from "../docker/network-owners.js";
import { noteNewMembers, readPresent } from "../docker/networks.js";
import type { MovedProject } from "../journal/records.js";
import type { SavedNetwork } from "../plan/networks.js";
import type { Row } from "../plan/rows.js";
import type { Session } from "../session.js";
import { blockedNames } from "./blocks.js";
import { closeEngine } from "./engine.js";
import { startable } from "./old-containers.js";
import { areWrapped, installWrappers } from "./projects.js";
import { guardRows } from "./rows.js";

/** The guard that moved projects lack. */
export interface Repair {
  readonly projects: readonly MovedProject[];
  /** The networks to block. */
  readonly networks: readonly SavedNetwork[];
  readonly rows: readonly Row[];
}

/** Plans the repair for these moved projects, or returns `undefined` if their guard is whole. */
export async function planRepair(
  session: Session,
  names: readonly string[],
): Promise<Repair | undefined> {
  const { docker, journal } = session;
  const projects = journal.state.projects.filter(({ name }) => names.includes(name));
  if (projects.length === 0) return undefined;

  // A script's `docker compose up` may have made a network again. One that is in use must stay.
  const present = await readPresent(docker, projects);
  const running = present.containers.filter(({ State }) => State.Running);
  const used = projects.flatMap((one) => [...one.definedNetworks, ...one.externalNetworks]);
  const networks = journal.state.networks.filter((saved) => {
    const { Name } = saved.network;
    if (!used.includes(Name)) return false;
    if (!present.networks.some((network) => network.Name === Name)) return true;
    const isInUse = running.some(({ NetworkSettings }) => NetworkSettings.Networks?.[Name]);
    return !isInUse && ownNetwork(saved, present) !== undefined;
  });

  const blocked = await blockedNames(docker);
  const isBlocked = networks.every(({ network }) => blocked.includes(network.Name));
  const own = await containersOfProjects(docker, projects);
  const isDisabled = startable(own, journal.state.networks).length === 0;
  if (isBlocked && isDisabled && (await areWrapped(session, projects))) return undefined;
  const rows = await guardRows(session, projects, networks, present.containers);
  return { projects, networks, rows };
}

/** Carries out a repair. It can be repeated. */
export async function runRepair(session: Session, { projects, networks }: Repair): Promise<void> {
  const { docker, journal, say } = session;
  await installWrappers(session, projects, "flotilla");

  noteNewMembers(networks, await readPresent(docker, projects));
  await journal.save();
  await closeEngine(session, projects, networks);
  say(`The guard now keeps Docker from running ${projects.map(({ name }) => name).join(", ")}.`);
}
