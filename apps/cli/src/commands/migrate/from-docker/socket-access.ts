// Docker's socket shows all variables and allows every call, even through a read-only mount.
import type { Client, DockerSocketGrant } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { CliError } from "../../../errors.js";
import type { DockerContainer } from "../docker/types.js";
import type { Arrival, MovedProject } from "../journal/records.js";
import { serviceOf } from "../plan/inventory.js";
import { isLauncher, isManager, mountsSocket } from "../plan/roles.js";

const RIGHTS = ["control", "variables"] as const;

/** Returns the rights that keep a project's access. Throws for a service that needs Docker itself. */
export function planSocketAccess(
  { name: project, services }: Project,
  containers: readonly DockerContainer[],
  granted: readonly DockerSocketGrant[],
): Pick<MovedProject, "usesSocket" | "grants"> {
  const choosesAccess = (container: DockerContainer): boolean =>
    Object.hasOwn(services[serviceOf(container)]?.["x-flotilla"] ?? {}, "docker-api");
  const clients = containers.filter(
    (container) => mountsSocket(container) && !choosesAccess(container),
  );
  const launcher = clients.find(isLauncher);
  if (launcher) {
    throw new CliError(
      `${serviceOf(launcher)} creates containers, which Flotilla's socket does not allow`,
      {
        hint: "keep Docker installed, and give that service x-flotilla: { docker-api: host }",
      },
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
  api: Client,
  move: Arrival,
  create: () => Promise<void>,
): Promise<void> {
  if (!move.projects.some(({ usesSocket }) => usesSocket)) return create();

  for (const grant of move.projects.flatMap(({ grants }) => grants))
    await api.dockerSocket.grant(grant);
  await api.dockerSocket.set({ use: "flotilla" });
  try {
    await create();
  } finally {
    if (move.keepsSocketSetting) await api.dockerSocket.set({ use: "auto" });
  }
}
