import type { UnitInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { withPodContainers } from "@flotilla/units";

/** A service, or a pod that stands for several. The cluster creates and updates it as a whole. */
export interface Deployment extends ConvertedService {
  /** The services in the pod. */
  readonly members?: readonly ConvertedService[];
}

/** Adds the other services of each selected service's pod. */
export function withPodMates(
  all: readonly ConvertedService[],
  isSelected: (service: string) => boolean,
): ConvertedService[] {
  const pods = new Set(all.flatMap(({ service, pod }) => (isSelected(service) && pod?.unit) || []));
  return all.filter(({ service, pod }) => isSelected(service) || (pod && pods.has(pod.unit)));
}

/** Replaces the services of each pod with the pod, which takes the place and the name of its owner. */
export function deploymentsOf(services: readonly ConvertedService[]): Deployment[] {
  return services.flatMap((owner): Deployment | [] => {
    const { pod } = owner;
    if (pod === undefined) return owner;
    if (pod.service !== owner.service) return [];
    const members = services.filter((one) => one.pod?.unit === pod.unit);
    const isOutside = (name: string): boolean => !members.some(({ service }) => service === name);
    return {
      ...{ ...owner, ...pod, members },
      content: withPodContainers(pod.content, members),
      dependencies: members
        .flatMap(({ dependencies }) => dependencies)
        .filter(({ service }) => isOutside(service)),
      onePerMachine: members.some(({ onePerMachine }) => onePerMachine),
      externals: members.flatMap(({ externals }) => externals),
      update: {
        ...owner.update,
        surge: owner.update.surge && members.every(({ volumes }) => volumes.length === 0),
        deadlineMs: Math.max(...members.map(({ update }) => update.deadlineMs)),
      },
    };
  });
}

/**
 * Returns the units that must be removed first, because their service joins or leaves a pod. A pod
 * that a service leaves is removed whole.
 */
export function regroupedUnits(
  units: readonly UnitInfo[],
  project: string,
  services: readonly ConvertedService[],
): UnitInfo[] {
  const own = units.filter(({ compose }) => compose?.project === project);
  const templateOf = (name: string): string => name.replace(/@\d+\.service$/, "@.service");
  const templates = new Set<string>();
  for (const { name, compose, pod } of own) {
    const wanted = services.find(({ service }) => service === compose?.service);
    if (wanted === undefined) continue;
    if (pod !== undefined && templateOf(pod) !== wanted.pod?.unit) templates.add(templateOf(pod));
    if (pod === undefined && wanted.pod && templateOf(name) !== wanted.pod.unit) {
      templates.add(templateOf(name));
    }
  }
  return own.filter(({ name, pod }) => templates.has(templateOf(pod ?? name)));
}
