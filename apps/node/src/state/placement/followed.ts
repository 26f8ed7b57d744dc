import type { Tie } from "@flotilla/scheduler";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { modelOf, tieOf } from "./ties.js";

interface Known {
  readonly version: ReturnType<ClusterView["versionOf"]>;
  readonly followers: ReadonlyMap<string, readonly string[]>;
}

const known = new WeakMap<ClusterView, Known>();

/** Tells whether another unit names this one in MachineOf=. */
export function isFollowed(unit: string, view: ClusterView, models: UnitModels): boolean {
  return followersOf(unit, view, models).length > 0;
}

/** Returns the units that name this one in MachineOf=. The files are read again only if one has changed. */
export function followersOf(
  unit: string,
  view: ClusterView,
  models: UnitModels,
): readonly string[] {
  const version = view.versionOf("unit");
  let entry = known.get(view);
  if (entry?.version !== version) {
    entry = { version, followers: followersByLeader(view, models) };
    known.set(view, entry);
  }
  return entry.followers.get(unit) ?? [];
}

/**
 * Returns the tie of a unit that follows this one, directly or through others. If the leader failed over
 * alone, a follower that waits for its data would never find it again.
 */
export function followerTie(unit: string, view: ClusterView, models: UnitModels): Tie | undefined {
  const followers = new Set(followersOf(unit, view, models));
  // The loop also visits the units that it adds.
  for (const name of followers) {
    const model = modelOf(name, view, models);
    const { machine, reason } = (model && tieOf(model, view)) ?? {};
    if (machine !== undefined) return { machine, reason: `it runs with ${name}: ${reason}` };
    for (const next of followersOf(name, view, models)) followers.add(next);
  }
  return undefined;
}

function followersByLeader(view: ClusterView, models: UnitModels): Map<string, string[]> {
  const followers = new Map<string, string[]>();
  for (const [name, { value }] of view.units) {
    if (!value.content.includes("MachineOf")) continue;
    for (const leader of leadersOf(name, view, models)) {
      const others = followers.get(leader);
      if (others === undefined) followers.set(leader, [name]);
      else others.push(name);
    }
  }
  return followers;
}

/** Returns the units that a unit names in MachineOf=. */
export function leadersOf(unit: string, view: ClusterView, models: UnitModels): readonly string[] {
  return modelOf(unit, view, models)?.fleet.machineOf ?? [];
}
