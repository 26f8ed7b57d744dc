import type { Pins } from "@flotilla/client";
import { hasCapability } from "@flotilla/internal";
import { isSticky } from "../../state/placement/ties.js";
import type { UnitResolver } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { conflict } from "./context.js";
import { refuseSplitUpdate } from "./placement.js";
import { refuseSplitPod } from "./pod-homes.js";
import { checkPolicies, policiesOf } from "./policy.js";

/**
 * Returns the resolver that checks a unit's volumes before the unit is stored. Its pins keep the unit
 * away from machines that would ignore the keys which protect its data.
 */
export function volumeResolver(view: ClusterView): UnitResolver {
  return async (request): Promise<Pins> => {
    const { name, model } = request;
    refuseSplitUpdate(request, view);
    refuseSplitPod(request, view);
    checkPolicies(model, view);
    if (isSticky(model)) requireStickySupport(name, view);

    const volumes = (model.pod ?? model.container)?.volumes ?? [];
    const namesMachines = model.flotilla.machines !== undefined;
    if (volumes.length === 0 && !isSticky(model) && !namesMachines) return {};

    const hasSnapshots = policiesOf(model).some((policy) => policy.snapshots);
    if (!hasSnapshots) return { "volumes:local": "required" };
    return { "volumes:local": "required", "snapshots:btrfs": "required" };
  };
}

/** Throws if the unit, or an instance of the template, is on a machine that does not know `Sticky=`. */
function requireStickySupport(name: string, view: ClusterView): void {
  const [prefix, templateType] = name.split("@.");
  for (const [unit, { value: placement }] of view.schedule) {
    const isAffected = templateType === undefined ? unit === name : unit.startsWith(`${prefix}@`);
    if (!isAffected) continue;

    const machine = view.machines.get(placement.machine)?.value;
    if (machine === undefined || hasCapability(machine, "volumes")) continue;
    const message = `${unit} runs on ${machine.name}, whose flotillad does not support Sticky=`;
    throw conflict(message, "upgrade that machine first");
  }
}
