import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { Catalog } from "../catalog.js";
import { imageUsers } from "../pins.js";
import { COPIES, keepsCopies } from "../replicas.js";

/**
 * Returns the images that a machine holds although none of its units needs them and enough other
 * machines have them, each with those machines.
 */
export function surplusCopies(
  view: ClusterView,
  catalog: Pick<Catalog, "ownCopies" | "holders">,
  machineId: string,
  expectedUnits: readonly string[] = [],
): Map<string, string[]> {
  const { machines, rollouts, schedule, states } = view;
  // Machines of another architecture have other layers under the same digest.
  const architecture = machines.get(machineId)?.value.architecture;
  const isKeeper = (id: string): boolean => {
    const machine = machines.get(id)?.value;
    const isStaying = machine !== undefined && keepsCopies(machine);
    return id !== machineId && isStaying && machine?.architecture === architecture;
  };
  const copies = catalog.ownCopies().flatMap((digest): [string, string[]][] => {
    const holders = catalog.holders(digest);
    const keepers = holders.filter(isKeeper).slice(0, COPIES);
    return holders.includes(machineId) && keepers.length === COPIES ? [[digest, keepers]] : [];
  });
  if (copies.length === 0 || !view.canReadAll()) return new Map();
  const isHere = (unit: string): boolean =>
    expectedUnits.includes(unit) ||
    schedule.get(unit)?.value.machine === machineId ||
    states.get(unit)?.has(machineId) === true;
  const isNeeded = (user: string): boolean =>
    [user, ...(rollouts.get(user)?.value.units ?? [])].some(isHere);
  const users = imageUsers(view);
  return new Map(copies.filter(([digest]) => ![...(users.get(digest) ?? [])].some(isNeeded)));
}
