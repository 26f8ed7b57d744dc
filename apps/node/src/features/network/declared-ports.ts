import type { PortClaim } from "@flotilla/scheduler";
import type { ContainerNetwork, UnitModel } from "@flotilla/units";
import { attachmentOf, parsePool } from "@flotilla/units/internal";
import { portClaimsOf } from "../../state/units/port-claims.js";
import type { NetworkView } from "./attachments.js";

/**
 * Returns the ports of its machine that a unit gets when it runs. As in Docker, a container gets none if
 * all of its networks are internal, or all are macvlan or ipvlan networks.
 */
export function declaredPorts(view: NetworkView, model: UnitModel): PortClaim[] {
  const networks = attachmentOf(model)?.networks ?? [];
  const claims = portClaimsOf(model);
  if (claims.length === 0 || networks.length === 0) return claims;
  const isHidden =
    networks.every(({ internal }) => internal) ||
    networks.every((network) => hasDriver(view, network));
  return isHidden ? [] : claims;
}

function hasDriver(view: NetworkView, { name, pool }: ContainerNetwork): boolean {
  const created = view.records.networkPool.get(name)?.value.pool;
  if (pool !== undefined || created === undefined) return pool?.driver !== undefined;
  try {
    return parsePool(created).driver !== undefined;
  } catch {
    // A pool of a newer release fails its own units when they start.
    return false;
  }
}
