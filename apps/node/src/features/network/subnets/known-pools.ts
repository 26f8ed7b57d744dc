import type { NetworkPool, UnitModel } from "@flotilla/units";
import { attachmentOf, parsePool } from "@flotilla/units/internal";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { mayHavePools, type PooledNetwork, pooledNetworks } from "./pins.js";

/** The cluster's state. */
export interface PoolSource {
  readonly view: ClusterView;
  readonly models: UnitModels;
}

/** A unit on a network that has a subnet. */
export interface PoolUse extends PooledNetwork {
  readonly unit: string;
  /** Its own file defines the pool. */
  readonly defines: boolean;
}

/** Returns the template of an instance, and any other name unchanged. */
export function familyOf(unit: string): string {
  return unit.replace(/@.*\./, "@.");
}

/** Lists the stored units' networks that have a subnet. */
export function storedUses({ view, models }: PoolSource): PoolUse[] {
  return [...view.units].flatMap(([unit, { value }]) => {
    if (!mayHavePools(value.content)) return [];
    const { model } = models.get(unit, value);
    const defined = new Set(definedBy(unit, model).map(({ name }) => name));
    const networks = pooledNetworks(model, value.content);
    return networks.map((one) => ({ ...one, unit, defines: defined.has(one.name) }));
  });
}

/** Lists the networks whose pools a file defines itself. */
export function definedBy(unit: string, model: UnitModel | undefined): PoolUse[] {
  return (attachmentOf(model)?.networks ?? []).flatMap(({ pool, ...network }) =>
    pool === undefined ? [] : { ...network, pool, unit, defines: true },
  );
}

/**
 * Returns each network's pool: the one that it was created with, or else one that a unit defines. As in
 * Docker, a network also keeps its pool while any unit uses it.
 */
export function poolsOf(view: ClusterView, uses: readonly PoolUse[]): Map<string, NetworkPool> {
  const ordered = [...uses.filter((one) => !one.defines), ...uses.filter((one) => one.defines)];
  return new Map([
    ...ordered.map(({ name, pool }) => [name, pool] as const),
    ...[...view.records.networkPool].map(
      ([name, { value }]) => [name, parsePool(value.pool)] as const,
    ),
  ]);
}
