// Docker lets a stopped container join a network that does not exist, even with `network_mode: host`.
// Each start then fails with that network's name.
import { join } from "node:path";
import { MISSING_NETWORK } from "@flotilla/internal/docker-guard";
import { syncPath } from "@flotilla/internal/node";
import { allSettled } from "../all-settled.js";
import type { DockerContainer } from "../docker/types.js";
import type { SavedNetwork } from "../plan/networks.js";
import type { Session } from "../session.js";

/** Tells whether a container could start although these networks are blocked. */
export function escapesBlocks(
  { HostConfig, NetworkSettings }: DockerContainer,
  blocked: readonly SavedNetwork[],
): boolean {
  // It cannot start without the container whose network it shares.
  if (HostConfig.NetworkMode.startsWith("container:")) return false;
  return !blocked.some(({ network }) => NetworkSettings.Networks?.[network.Name]);
}

/** Returns the stopped containers among these that `docker start` could still start. */
export function startable(
  containers: readonly DockerContainer[],
  blocked: readonly SavedNetwork[],
): DockerContainer[] {
  return containers
    .filter((container) => !container.State.Running && !isDisabled(container))
    .filter((container) => escapesBlocks(container, blocked));
}

/** Makes `docker start` fail for these stopped containers. */
export function disable(session: Session, containers: readonly DockerContainer[]): Promise<void> {
  return allSettled(containers, ({ Id }) => change(session, "connect", Id));
}

/** Undoes {@link disable}, for those of these containers that need it. */
export function enable(session: Session, containers: readonly DockerContainer[]): Promise<void> {
  return allSettled(containers.filter(isDisabled), ({ Id }) => change(session, "disconnect", Id));
}

function isDisabled({ NetworkSettings }: DockerContainer): boolean {
  return NetworkSettings.Networks?.[MISSING_NETWORK] !== undefined;
}

async function change(
  { docker, info }: Session,
  action: "connect" | "disconnect",
  id: string,
): Promise<void> {
  const body = { Container: id, Force: true };
  await docker.call("POST", `/networks/${MISSING_NETWORK}/${action}`, { body });
  await syncPath(join(info.DockerRootDir, "containers", id));
}
