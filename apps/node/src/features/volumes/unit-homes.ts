// A unit's home is the machine that has the data which is its own: its anonymous volumes, its writes to
// uploads, and its files on the host. The leader records it (`Binder`), and the record ties the unit (`homesOfUnit`)
// unless that has Sticky=no.

import { posix } from "node:path";
import { isTemporaryPath } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";
import { hostDataOf } from "../../state/data/local-data.js";
import { wasRemoved } from "../../state/membership/roster.js";
import { isSticky } from "../../state/placement/ties.js";
import type { Records } from "../../state/records.js";
import { isExtraInstance } from "../../state/rollouts/surge.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { keptCopies, type VolumeCopy } from "./copies.js";

type Home = Records["sticky"];

/** The machine that has a unit's own data, apart from named volumes. */
export type UnitHome = Home & { readonly unit: string };

/**
 * Returns the recorded homes that tie a unit: its own, and those of its containers if it is a pod. A unit
 * with Sticky=no only has to start once on an anonymous volume that was filled for it.
 */
export function homesOfUnit(model: UnitModel, view: ClusterView): UnitHome[] {
  const { sticky } = view.records;
  if (sticky.size === 0 || model.fleet.global) return [];
  const containers = model.pod?.containers.map((container) => container.model) ?? [];
  const homes = [model, ...containers].flatMap(({ name: { name: unit } }) => {
    const home = sticky.get(unit)?.value;
    // A container's other records are those of an earlier pod.
    const counts = unit === model.name.name || home?.anonymous || home?.untilStart;
    return home !== undefined && counts ? { ...home, unit } : [];
  });
  if (homes.length === 0) return homes;
  // An extra instance borrows the name of a replica, whose machine may be the one that is drained.
  if (isExtraInstance(model.name.name, view)) return [];
  return homes.filter(({ untilStart }) => untilStart || model.flotilla.sticky !== false);
}

/** Tells whether a unit's file calls for a home, which the unit then keeps after it is destroyed. */
export function declaresHome(model: UnitModel, content: string): boolean {
  if (model.flotilla.sticky !== undefined || model.fleet.global) return isSticky(model);
  // A pod has the home for the paths of its containers.
  if (model.container?.pod !== undefined) return false;
  const containers = model.pod?.containers ?? [];
  return [{ model, content }, ...containers].some(
    (one) => hostDataOf(one.model, one.content).length > 0,
  );
}

/** Returns the anonymous volumes that may hold lasting data, by their unit. Each list has the newest first. */
export function anonymousCopies(view: ClusterView): Map<string, VolumeCopy[]> {
  const lasting = keptCopies(view).filter(
    ({ unit, destination = "" }) => unit !== undefined && !isTemporaryPath(destination),
  );
  return Map.groupBy(lasting, ({ unit }) => unit!);
}

/** Leaves out the anonymous volumes at whose paths a unit's file now mounts something else. */
export function stillMounted(copies: readonly VolumeCopy[], model: UnitModel): VolumeCopy[] {
  const { volumes = [], binds = [] } = model.pod ?? model.container ?? {};
  const { tmpfs = [], shares = [] } = model.container ?? {};
  const named = volumes.filter(({ name }) => name !== undefined);
  const taken = [...named, ...binds, ...tmpfs, ...shares].map(({ destination }) =>
    posix.resolve("/", destination),
  );
  return copies.filter(({ destination = "" }) => !taken.includes(destination));
}

/** The facts that decide which machine a unit's anonymous volumes tie it to. */
export interface AnonymousFacts {
  /** Its anonymous volumes on all machines, newest first, and then its written uploads. */
  readonly copies: readonly Pick<VolumeCopy, "machine" | "empty">[];
  readonly recorded: Home | undefined;
  /** The machine that the unit or its pod is placed on. */
  readonly placed: string | undefined;
  /** The unit is destroyed, as after `down`. */
  readonly isGone: boolean;
}

/**
 * Returns the machine that a unit's anonymous volumes tie it to. An empty volume counts, because a
 * server such as Redis writes its first file only as it stops.
 */
export function anonymousHome(
  { copies: all, recorded, placed, isGone }: AnonymousFacts,
  view: ClusterView,
): string | undefined {
  // A removed machine never returns. A unit that exists waits all the same, so that it can be restored.
  const copies = all.filter(({ machine }) => !isGone || !wasRemoved(view, machine));
  const hasCopy = (machine: string): boolean => copies.some((one) => one.machine === machine);
  if (copies.length === 0) return undefined;

  // After `volume move --no-copy`, the home has no volume until the unit has started there.
  if (recorded && (hasCopy(recorded.machine) || (recorded.anonymous && !isGone)))
    return recorded.machine;
  if (placed !== undefined) return hasCopy(placed) ? placed : undefined;

  // The unit last ran without a home, and may have left a volume on each of several machines.
  return copies.find(({ empty, machine }) => !empty && !wasRemoved(view, machine))?.machine;
}

/** Tells whether a record ties its unit to a volume that exists, and that the unit has yet to use. */
export function awaitsFirstStart(
  unit: string,
  { machine, untilStart }: Home,
  view: ClusterView,
): boolean {
  if (!untilStart) return false;
  const state = view.states.get(unit)?.get(machine)?.value;
  if (state !== undefined && (state.mainPid > 0 || state.done === true)) return false;
  return (
    hasStagedData(unit, view) ||
    keptCopies(view).some((one) => one.unit === unit && one.machine === machine)
  );
}

/** The machine reports a volume that was filled for a unit only once it has installed it. */
export function hasStagedData(unit: string, view: ClusterView): boolean {
  return view.constraints.some((rule) => rule.hasStagedData?.(unit, view));
}
