import type { UnitInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { withPodContainers } from "@flotilla/units/internal";

/** A service, or a pod that stands for several. The cluster creates and updates it as a whole. */
export interface Deployment extends ConvertedService {
  /** The services in the pod. */
  readonly members?: readonly ConvertedService[];
}

/** Returns the services of each deployed pod of a project. */
export function deployedPods(units: readonly UnitInfo[], project: string): string[][] {
  return byPod(
    units.flatMap(({ compose, pod }) =>
      compose?.project === project ? { service: compose.service, pod } : [],
    ),
  );
}

/**
 * Adds the services that share a pod with a selected one, in the file or in the cluster. A pod is deployed
 * as a whole, so the pod that a service leaves needs its new file too.
 */
export function withPodMembers(
  all: readonly ConvertedService[],
  isSelected: (service: string) => boolean,
  deployed: readonly (readonly string[])[],
): ConvertedService[] {
  const wanted = byPod(all.map(({ service, pod }) => ({ service, pod: pod?.unit })));
  const pods = [...wanted, ...deployed];
  const found = new Set(all.map(({ service }) => service).filter(isSelected));
  // The loop also visits the services that it adds.
  for (const service of found) {
    for (const member of pods.filter((pod) => pod.includes(service)).flat()) found.add(member);
  }
  return all.filter(({ service }) => found.has(service));
}

function byPod(members: readonly { service: string; pod: string | undefined }[]): string[][] {
  const pods = new Map<string, string[]>();
  for (const { service, pod } of members) {
    if (pod !== undefined) pods.getOrInsert(pod, []).push(service);
  }
  return [...pods.values()];
}

/** Replaces the services of each pod with the pod, which takes the place and the name of its owner. */
export function deploymentsOf(services: readonly ConvertedService[]): Deployment[] {
  return services.flatMap((owner): Deployment | [] => {
    const { pod } = owner;
    if (pod === undefined) return owner;
    if (pod.service !== owner.service) return [];
    const members = services.filter((service) => service.pod?.unit === pod.unit);
    const isOutside = (name: string): boolean => !members.some(({ service }) => service === name);
    return {
      ...owner,
      ...pod,
      members,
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
