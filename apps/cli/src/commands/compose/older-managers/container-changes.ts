import type { PlannedContainer, ServicePlan, UnitInfo } from "@flotilla/client";
import { containerName, type DeployedService, replicaOf } from "../deployed.js";
import type { Deployment } from "../up/pods.js";

/** The containers in the cluster, and those that `up` removes apart from its services' plans. */
export interface Deployed {
  readonly services: readonly DeployedService[];
  /** Units of orphans, and of services that join or leave a pod. They go first. */
  readonly removed: ReadonlySet<string>;
}

/** Lists every container that the plans change. */
export function containerChanges(
  deployments: readonly Deployment[],
  plans: readonly ServicePlan[],
  { services, removed }: Deployed,
): PlannedContainer[] {
  const before = new Map(
    services.flatMap(({ service, instances }) =>
      instances.map((unit): [string, UnitInfo & { service: string }] => [
        unit.name,
        { ...unit, service },
      ]),
    ),
  );
  const changes = new Map<string, PlannedContainer>();
  const add = (service: string, unit: string, action: PlannedContainer["action"]): void => {
    changes.set(unit, { name: containerName(service, unit), service, unit, action });
  };
  // An update of a pod removes the containers that its new file lacks.
  const going = new Set(plans.flatMap(({ remove, replace }) => [...remove, ...replace]));
  for (const { name, pod = name, service } of before.values()) {
    if (going.has(pod) || removed.has(pod)) add(service, name, "remove");
  }
  for (const deployment of deployments) {
    const plan = plans.find(({ service }) => service === deployment.service);
    if (plan === undefined) continue;
    for (const { service, instances } of deployment.members ?? [deployment]) {
      for (const name of instances) {
        const owner =
          deployment.instances.find((one) => replicaOf(one) === replicaOf(name)) ?? name;
        if (!before.has(name)) add(service, name, "create");
        else if (changes.has(name)) add(service, name, "replace");
        else if (plan.start.includes(owner)) add(service, name, "start");
        else if (plan.action === "restart") add(service, name, "restart");
      }
    }
  }
  return [...changes.values()];
}
