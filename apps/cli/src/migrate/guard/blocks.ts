// A block is a config-only network with the name of a network that has moved. No container can start on
// it, and it has no subnet. Docker keeps it through a prune and a boot, and Compose 2 through a `down`.
import { BLOCK_LABEL } from "@flotilla/internal/docker-guard";
import { allSettled } from "../all-settled.js";
import type { DockerClient } from "../docker/client.js";
import type { DockerNetwork } from "../docker/types.js";
import type { SavedNetwork } from "../plan/networks.js";

/** Blocks the names of these networks, unless Docker has another network there. */
export async function addBlocks(
  docker: DockerClient,
  networks: readonly SavedNetwork[],
): Promise<void> {
  const present = await docker.json<DockerNetwork[]>("GET", "/networks");
  const names = networks.map(({ network }) => network.Name);
  const free = names.filter((name) => !present.some(({ Name }) => Name === name));
  const Labels = { [BLOCK_LABEL]: "This network has moved to Flotilla." };
  await allSettled(free, (Name) =>
    docker.call("POST", "/networks/create", {
      body: { Name, ConfigOnly: true, CheckDuplicate: true, Labels },
    }),
  );
}

/** Returns the names that are blocked. */
export async function blockedNames(docker: DockerClient): Promise<string[]> {
  return (await listBlocks(docker)).map(({ Name }) => Name);
}

/** Frees those of these names that are blocked. */
export async function removeBlocks(docker: DockerClient, names: readonly string[]): Promise<void> {
  const blocks = (await listBlocks(docker)).filter(({ Name }) => names.includes(Name));
  await allSettled(blocks, ({ Id }) => docker.call("DELETE", `/networks/${Id}`));
}

function listBlocks(docker: DockerClient): Promise<DockerNetwork[]> {
  const filters = JSON.stringify({ label: [BLOCK_LABEL] });
  return docker.json("GET", "/networks", { query: { filters } });
}
