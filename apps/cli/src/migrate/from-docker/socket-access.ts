// Docker's socket shows all variables and allows every call, even through a read-only mount.
import type { Client, DockerSocketGrant, DockerSocketUser } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { CliError } from "../../errors.js";
import type { DockerContainer } from "../docker/types.js";
import type { Arrival, MovedProject } from "../journal/records.js";
import { serviceOf } from "../plan/inventory.js";
import { createsNoContainers, isLauncher, isManager, mountsSocket } from "../plan/roles.js";
import { note, type Row, someOf } from "../plan/rows.js";
import type { Session } from "../session.js";

const RIGHTS = ["control", "variables"] as const;
const HOST_ACCESS_HINT =
  "keep Docker installed, and give that service x-flotilla: { docker-api: host }";

/** Returns the rights that keep a project's access. Throws for a service that needs Docker itself. */
export function planSocketAccess(
  { name: project, services }: Project,
  containers: readonly DockerContainer[],
  granted: readonly DockerSocketGrant[],
): Pick<MovedProject, "usesSocket" | "grants"> {
  const clients = clientsOf(services, containers);
  const launcher = clients.find(isLauncher);
  if (launcher) {
    throw new CliError(
      `${serviceOf(launcher)} creates containers, which Flotilla's socket does not allow`,
      { hint: HOST_ACCESS_HINT },
    );
  }

  const names = new Set(clients.filter((container) => !isManager(container)).map(serviceOf));
  const grants = [...names].flatMap((service) => {
    const present = granted.find((grant) => grant.project === project && grant.service === service);
    return RIGHTS.filter((right) => !present?.rights.includes(right)).map((right) => ({
      project,
      service,
      right,
    }));
  });
  return { usesSocket: clients.length > 0, grants };
}

/** Says what each client of the socket keeps. An unknown one is warned that it cannot create containers. */
export function socketNotes(
  { name, services }: Project,
  containers: readonly DockerContainer[],
): Row[] {
  const clients = clientsOf(services, containers).filter((container) => !isManager(container));
  const byService = new Map(clients.map((container) => [serviceOf(container), container]));
  return [...byService].map(([service, container]) => {
    if (createsNoContainers(container)) {
      return note(
        name,
        `${service} keeps its access to the socket, with the rights control and variables`,
        `flotilla docker socket ${name}/${service} --revoke RIGHT narrows that`,
      );
    }
    return note(
      name,
      `warning: ${service} can still read and control containers through the socket, but cannot create any, or build or pull images`,
      `if it or a client behind it must, ${HOST_ACCESS_HINT}`,
    );
  });
}

/** Selects the containers that mount the socket, and whose files do not choose their access. */
function clientsOf(
  services: Project["services"],
  containers: readonly DockerContainer[],
): DockerContainer[] {
  const choosesAccess = (container: DockerContainer): boolean =>
    Object.hasOwn(services[serviceOf(container)]?.["x-flotilla"] ?? {}, "docker-api");
  return containers.filter((container) => mountsSocket(container) && !choosesAccess(container));
}

/** Tells whether a deployed service has Docker's own socket only because the setting is `auto`. */
export async function reliesOnAutomaticSocket(api: Client): Promise<boolean> {
  const { use, users } = await api.dockerSocket.get();
  return (
    use === "auto" &&
    users.some(({ access, hostOn, isExplicit }) => !isExplicit && (access === "host" || hostOn))
  );
}

/** Runs `create` while new services get Flotilla's socket. They keep it whatever the setting becomes. */
export async function withSocketAccess(
  { api, journal }: Session,
  move: Arrival,
  create: () => Promise<void>,
): Promise<void> {
  if (!move.projects.some(({ usesSocket }) => usesSocket)) return create();

  for (const grant of move.projects.flatMap(({ grants }) => grants))
    await api.dockerSocket.grant(grant);
  const { use, users } = await api.dockerSocket.get();
  if (use === "auto") {
    journal.state.automaticSocketUsers = followersOf(users);
    await journal.save();
  }
  await api.dockerSocket.set({ use: "flotilla" });
  try {
    await create();
  } finally {
    if (move.keepsSocketSetting) {
      await api.dockerSocket.set({ use: "auto" });
      journal.state.automaticSocketUsers = undefined;
    }
  }
}

/**
 * Undoes a move's change of the socket's setting, unless services have come to follow it since. With
 * `auto`, those would get Docker's own socket, and so root's rights, when they are next deployed afresh.
 */
export async function restoreSocketSetting(
  { api, journal: { state }, say }: Session,
  staying: readonly MovedProject[],
): Promise<void> {
  const earlier = state.automaticSocketUsers;
  if (earlier === undefined || staying.some(({ usesSocket }) => usesSocket)) return;

  const { use, users } = await api.dockerSocket.get();
  const added = followersOf(users).filter((unit) => !earlier.includes(unit));
  if (use === "flotilla" && added.length > 0) {
    say(`New services still get Flotilla's Docker socket, because of ${someOf(added)}.`);
    say("  flotilla docker socket --use auto restores the setting from before the move.");
  } else await api.dockerSocket.set({ use: "auto" });
  state.automaticSocketUsers = undefined;
}

/** Lists the units that leave the choice of their socket to the setting. */
function followersOf(users: readonly DockerSocketUser[]): string[] {
  const followers = users.filter(({ isExplicit, scope }) => !isExplicit && scope !== "project");
  return followers.map(({ unit }) => unit);
}
