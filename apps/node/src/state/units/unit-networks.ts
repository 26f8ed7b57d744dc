import type { NetworkRestrictions } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";
import { attachmentOf, readNetworkLabel } from "@flotilla/units/internal";

/** One of a unit's networks, and the restrictions that the unit has on it. */
export interface JoinedNetwork {
  readonly name: string;
  readonly restrictions: NetworkRestrictions;
}

/** Returns the labels of a container, or those of all containers of a pod, which share its networks. */
export function labelsOf(model: UnitModel): Record<string, string> {
  const members = model.pod?.containers.map((each) => each.model) ?? [model];
  return Object.fromEntries(
    members.flatMap(({ container }) => Object.entries(container?.labels ?? {})),
  );
}

/** Returns the networks of a container or a pod. */
export function joinedNetworks(model: UnitModel): JoinedNetwork[] {
  const labels = labelsOf(model);
  return (attachmentOf(model)?.networks ?? []).map(({ name, internal }) => {
    const { gateway: _, ...labelled } = readNetworkLabel(labels, name);
    return { name, restrictions: { ...labelled, ...(internal && { internal }) } };
  });
}

/** Tells whether a network keeps anything closed. */
export function isRestricted({ restrictions }: JoinedNetwork): boolean {
  return Object.keys(restrictions).length > 0;
}
