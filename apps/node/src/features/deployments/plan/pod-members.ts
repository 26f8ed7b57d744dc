/** A pod is deployed as a whole, so a request can affect members of it that it does not select. */
import type { PlannedContainer, UpRequest } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import type { Desired } from "../../../state/records.js";
import { instanceLike } from "./names.js";
import { isLive, type ProjectState } from "./project-state.js";
import { serviceNames, type Wanted } from "./wanted.js";

/** Returns the selected services, and those that share a deployed pod with one, directly or through others. */
export function selectWithPodMembers(
  services: readonly Wanted[],
  unselected: readonly string[],
  { units }: ProjectState,
): Wanted[] {
  const isSelected = ({ service }: { readonly service: string }): boolean =>
    !unselected.includes(service);
  const podMembers = units.filter(({ pod }) => pod !== undefined);
  const deployedPodsOf = (wanted: Wanted): string[] =>
    podMembers
      .filter(({ service }) => serviceNames([wanted]).includes(service))
      .flatMap(({ pod }) => pod ?? []);

  const selected = services.filter(({ members }) => members.some(isSelected));
  const others = services.filter((wanted) => !selected.includes(wanted));
  const affectedPods = new Set([
    ...podMembers.filter(isSelected).flatMap(({ pod }) => pod ?? []),
    ...selected.flatMap(deployedPodsOf),
  ]);

  // The loop also visits the pods that it adds.
  const included = new Set(selected);
  for (const pod of affectedPods) {
    for (const wanted of others) {
      const ownPods = deployedPodsOf(wanted);
      if (!ownPods.includes(pod)) continue;
      included.add(wanted);
      for (const ownPod of ownPods) affectedPods.add(ownPod);
    }
  }
  return services.filter((wanted) => included.has(wanted));
}

/** Keeps the stopped instances of a service or a pod stopped, if all of its members are inactive. */
export function keepingStopped(
  wanted: Wanted,
  inactive: readonly string[],
  { units }: ProjectState,
): Wanted {
  const isInactive = wanted.members.every(({ service }) => inactive.includes(service));
  if (!isInactive || wanted.onDemand || wanted.desired !== undefined) return wanted;

  const desired: Record<string, Desired> = {};
  for (const instance of wanted.instances) {
    const containers = wanted.members.map(({ unit }) => instanceLike(unit, instance));
    const isRunning = units.some((unit) => containers.includes(unit.name) && isLive(unit));
    desired[instance] = isRunning ? "launched" : "loaded";
  }
  return { ...wanted, desired };
}

/** Throws NodeError if a change of pods would remove a declared service that the request does not name. */
export function refuseLostPodMembers(
  containers: readonly PlannedContainer[],
  wantedNames: readonly string[],
  { declared, partial, remove = [] }: Pick<UpRequest, "declared" | "partial" | "remove">,
  { units }: ProjectState,
): void {
  // If the request does not list the services of its file, the pods' owners count as declared.
  const podOwners = partial ? units.filter(({ role }) => role === "pod") : [];
  const declaredNames = new Set((declared ?? podOwners).map(({ service }) => service));

  const lost = containers
    .filter(({ action, service }) => action === "remove" && declaredNames.has(service))
    .map(({ service }) => service)
    .filter((service) => !wantedNames.includes(service) && !remove.includes(service));
  if (lost.length === 0) return;

  const names = [...new Set(lost)].sort();
  const message = `cannot deploy these services without removing ${names.join(", ")}: their pod changes`;
  throw new NodeError("project-conflict", message, {
    hint: `name ${names.join(" and ")} in the command too, or run flotilla compose down ${names.join(" ")} first`,
  });
}
