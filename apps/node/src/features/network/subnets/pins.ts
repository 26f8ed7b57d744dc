import { type Pins, splitPins } from "@flotilla/client/internal";
import type { ContainerNetwork, NetworkPool, UnitModel } from "@flotilla/units";
import { attachmentOf, parsePool } from "@flotilla/units/internal";

/** Keeps a unit off the machines without `network-addresses`. */
export const ADDRESSES_PIN = "addresses:container";

/** Returns the pin whose value is a network's pool. Its machine so needs no other unit's file. */
export const poolPin = (network: string): string => `pool:${network}`;

/** A network of a unit that has a subnet. */
export type PooledNetwork = ContainerNetwork & { readonly pool: NetworkPool };

/** Returns the networks of a stored unit file, each with the pool that it was deployed with. */
export function networksOf(model: UnitModel | undefined, content: string): ContainerNetwork[] {
  const pins: Pins = mayHavePools(content) ? splitPins(content).pins : {};
  return (attachmentOf(model)?.networks ?? []).map(({ pool: _, ...network }) => {
    const pinned = pins[poolPin(network.name)];
    return pinned === undefined ? network : { ...network, pool: parsePool(pinned) };
  });
}

/** Like {@link networksOf}, without the networks that have no subnet. */
export function pooledNetworks(model: UnitModel | undefined, content: string): PooledNetwork[] {
  try {
    return networksOf(model, content).filter((one): one is PooledNetwork => one.pool !== undefined);
  } catch {
    // A pool of a newer release fails its own unit when that starts, and must hold up no other.
    return [];
  }
}

/** A quick test that spares parsing most files. */
export function mayHavePools(content: string): boolean {
  return content.includes(ADDRESSES_PIN);
}

/** Returns the key of a unit's `networkAddress` record. A global unit has one for each machine. */
export function leaseKey(network: string, model: UnitModel, machine: string): string {
  return `${network}/${model.name.name}${model.fleet.global ? `/${machine}` : ""}`;
}
