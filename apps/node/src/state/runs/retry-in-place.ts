import type { UnitModel } from "@flotilla/units";
import { followersOf } from "../placement/followed.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";

/**
 * Tells whether a failing unit is retried by its machine, and not by the engine. A global unit has no other
 * machine. A job that leads a working group would stop that group by leaving.
 */
export function isRetriedInPlace(
  { name: { name }, fleet, service }: UnitModel,
  machine: string,
  { view, models }: { readonly view: ClusterView; readonly models: UnitModels },
): boolean {
  if (fleet.global) return true;
  if (service?.type !== "oneshot") return false;

  const followers = followersOf(name, view, models).flatMap(
    (follower) => view.states.get(follower)?.get(machine)?.value ?? [],
  );
  // A follower that requires the job starts again only if the whole group does.
  if (followers.some(({ notStarted }) => notStarted === "dependency")) return false;
  return followers.some(({ active }) => active === "active");
}
