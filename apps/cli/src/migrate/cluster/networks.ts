import { setTimeout as sleep } from "node:timers/promises";
import { type Client, ClientError, type NetworkSubnet } from "@flotilla/client";
import { ifAbsent } from "@flotilla/deploy/internal/light";
import { allSettled } from "../all-settled.js";
import type { SavedNetwork } from "../plan/networks.js";

/** A worker reports within 15 s that Docker's route is gone. A manager looks at once. */
const ROUTE_WAIT_MS = 40_000;
const RETRY_MS = 250;

/** Gives the cluster's networks the subnets that they had in Docker. */
export async function createNetworks(api: Client, saved: readonly SavedNetwork[]): Promise<void> {
  const create = async ({ network, pool }: SavedNetwork): Promise<void> =>
    pool && createNetwork(api, network.Name, pool);
  // The first request makes the machine read its routes again, which the others then need not.
  await allSettled(saved.slice(0, 1), create);
  await allSettled(saved.slice(1), create);
}

/** Makes the cluster notice that Docker's routes to its present subnets are gone. */
export async function reclaimSubnets(api: Client, saved: readonly SavedNetwork[]): Promise<void> {
  const { networks = [] } = await api.network();
  for (const { network, isDeclared } of saved) {
    const pool = networks.find(({ name }) => name === network.Name)?.pool;
    if (pool) await createNetwork(api, network.Name, pool);
    if (isDeclared) await releaseSubnets(api, [network.Name]);
  }
}

/** Forgets the subnets that networks were created with. Units keep those that they have. */
export async function releaseSubnets(api: Client, names: readonly string[]): Promise<void> {
  await allSettled(names, (name) => api.removeNetwork(name).catch(ifAbsent));
}

async function createNetwork(api: Client, name: string, pool: NetworkSubnet): Promise<void> {
  const deadline = performance.now() + ROUTE_WAIT_MS;
  for (;;) {
    try {
      return await api.createNetwork(name, pool);
    } catch (error) {
      const isStale = ClientError.is(error) && error.reason === "subnet-has-route";
      if (!isStale || performance.now() > deadline) throw error;
    }
    await sleep(RETRY_MS);
  }
}
