// A pod is deployed as a whole, so a request can reach services that it does not select.
import type { PlannedContainer, UpRequest } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { instanceLike } from "./names.js";
import { isLive, type ProjectState } from "./project-state.js";
import type { Wanted } from "./wanted.js";

/** Returns the services that a rollback selects, and those whose deployed pod it changes. */
export function withPodMates(
  all: readonly Wanted[],
  unselected: readonly string[],
  { units }: ProjectState,
): Wanted[] {
  const inPods = units.filter(({ pod }) => pod !== undefined);
  const podsOf = ({ members }: Wanted): (string | undefined)[] =>
    inPods
      .filter((one) => members.some(({ service }) => service === one.service))
      .map(({ pod }) => pod);
  const isSelected = ({ service }: { readonly service: string }): boolean =>
    !unselected.includes(service);
  const pods = new Set(inPods.filter(isSelected).map(({ pod }) => pod));
  const found = new Set(all.filter(({ members }) => members.some(isSelected)));
  const left = all.filter((one) => !found.has(one));
  for (const pod of [...found].flatMap(podsOf)) pods.add(pod);
  // The loop also visits the pods that it adds.
  for (const pod of pods) {
    for (const mate of left.filter((one) => podsOf(one).includes(pod))) {
      found.add(mate);
      for (const other of podsOf(mate)) pods.add(other);
    }
  }
  return all.filter((one) => found.has(one));
}

/** Keeps the stopped instances of a service or a pod stopped, if none of its services is selected. */
export function keepingStopped(
  wanted: Wanted,
  inactive: readonly string[],
  { units }: ProjectState,
): Wanted {
  const { members, instances, desired } = wanted;
  if (desired || members.some(({ service }) => !inactive.includes(service))) return wanted;
  const runs = (instance: string): boolean => {
    const names = members.map(({ unit }) => instanceLike(unit, instance));
    return units.some((one) => names.includes(one.name) && isLive(one));
  };
  const states = instances.map((name) => [name, runs(name) ? "launched" : "loaded"]);
  return { ...wanted, desired: Object.fromEntries(states) };
}

/** Throws NodeError if a plan removes a declared service that is not among the `deployed` ones. */
export function refuseLostMates(
  containers: readonly PlannedContainer[],
  deployed: readonly string[],
  { declared, partial, remove = [] }: Pick<UpRequest, "declared" | "partial" | "remove">,
  { units }: ProjectState,
): void {
  // An earlier client does not name the services of its file. It asks for the removal of a pod's owner.
  const owners = units.filter(({ role }) => partial && role === "pod");
  const kept = new Set((declared ?? owners).map(({ service }) => service));
  const lost = containers
    .filter(({ action, service }) => action === "remove" && kept.has(service))
    .map(({ service }) => service)
    .filter((service) => !deployed.includes(service) && !remove.includes(service));
  if (lost.length === 0) return;
  const names = [...new Set(lost)].sort();
  const message = `cannot deploy these services without removing ${names.join(", ")}: their pod changes`;
  throw new NodeError("project-conflict", message, {
    hint: `name ${names.join(" and ")} in the command too, or run flotilla compose down ${names.join(" ")} first`,
  });
}
