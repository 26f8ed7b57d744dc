import { splitPins } from "@flotilla/client/internal";
import { parsePool } from "@flotilla/units/internal";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { networkSettings } from "../settings.js";
import { mayHavePools, poolPin } from "./pins.js";

type View = Pick<ClusterView, "records" | "units" | "versionOf">;

/** The subnets of the bridge networks in a view, whether or not a container runs on them. */
export class KnownSubnets {
  readonly #view: View;
  #version: number | undefined;
  #subnets: readonly string[] = [];

  constructor(view: View) {
    this.#view = view;
  }

  /** Returns them sorted. It reads the units again only after one has changed. */
  list(): readonly string[] {
    const { records, units } = this.#view;
    const version = this.#view.versionOf("unit", "networkPool");
    if (version === this.#version) return this.#subnets;

    const created = [...records.networkPool.values()].map(({ value }) => value.pool);
    const pinned = [...units.values()].flatMap(({ value }) => pinnedPools(value.content));
    const subnets = [...new Set([...created, ...pinned])].flatMap(bridgeSubnet);
    this.#version = version;
    this.#subnets = [...new Set(subnets)].sort();
    return this.#subnets;
  }
}

/** Lists the networks that the containers use, and those that any machine has a route to. */
export function usedNetworks(view: View): string[] {
  const routes = [...view.records.networkPeer.values()].flatMap(({ value }) => [
    ...value.routes,
    ...(value.policyRoutes ?? []),
  ]);
  const range = networkSettings(view)?.range;
  return [...routes, ...new KnownSubnets(view).list(), ...(range === undefined ? [] : [range])];
}

function pinnedPools(content: string): string[] {
  if (!mayHavePools(content)) return [];
  const pins = Object.entries(splitPins(content).pins);
  return pins.filter(([key]) => key.startsWith(poolPin(""))).map(([, pool]) => pool);
}

function bridgeSubnet(pool: string): string[] {
  try {
    const { subnet, driver } = parsePool(pool);
    return driver === undefined ? [subnet] : [];
  } catch {
    // A pool of a newer release must not hold up the machine's network.
    return [];
  }
}
