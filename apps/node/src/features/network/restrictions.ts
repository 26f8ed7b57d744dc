import type { NetworkRestrictions } from "@flotilla/client";
import { attachmentOf, readNetworkLabel, type UnitModel } from "@flotilla/units";
import type { Ownership } from "../projects/index.js";
import type { PoolSource } from "./subnets/known-pools.js";

/** Returns the labels of a container, or those of all containers of a pod, which share its networks. */
export function labelsOf(model: UnitModel): Record<string, string> {
  const members = model.pod?.containers.map((each) => each.model) ?? [model];
  return Object.fromEntries(
    members.flatMap(({ container }) => Object.entries(container?.labels ?? {})),
  );
}

/**
 * Returns the restrictions of the networks that have any, by name. Only the units of a network's owner
 * count: those of other projects repeat its restrictions, and would otherwise keep them for ever.
 */
export function networkRestrictions(
  { view, models }: PoolSource,
  ownership: Pick<Ownership, "ownerOf">,
): Map<string, NetworkRestrictions> {
  const found = new Map<string, NetworkRestrictions>();
  for (const [unit, { value }] of view.units) {
    const { model, compose } = models.get(unit, value);
    if (model === undefined || compose === undefined) continue;

    for (const { name, internal } of attachmentOf(model)?.networks ?? []) {
      if (ownership.ownerOf("network", name) !== compose.project) continue;
      const { gateway: _, ...labelled } = readNetworkLabel(labelsOf(model), name);
      const restrictions = { ...found.get(name), ...labelled, ...(internal && { internal }) };
      if (Object.keys(restrictions).length > 0) found.set(name, restrictions);
    }
  }
  return found;
}
