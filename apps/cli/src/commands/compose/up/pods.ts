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
