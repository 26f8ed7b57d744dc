import type { Client, ImageInfo, ServicePlan, UnitInfo } from "@flotilla/client";
import { deployedServices } from "../deployed.js";
import type { Snapshot } from "../up/cluster-poller.js";
import { digestOf } from "../up/images.js";
import type { Deployment } from "../up/pods.js";
import { planService } from "./plan.js";

/** Reads the stored files of the services, and plans each after its dependencies. */
export async function planServices(
  api: Client,
  project: string,
  services: readonly Deployment[],
  known: {
    readonly snapshot: Snapshot;
    readonly images: readonly ImageInfo[];
    readonly recreates: (service: string) => boolean;
  },
): Promise<ServicePlan[]> {
  const { snapshot, images, recreates } = known;
  const deployed = deployedServices(snapshot.units, project);
  const contents = await Promise.all(
    services.map(({ service }) => storedFiles(api, deployed.get(service)?.units ?? [])),
  );
  const plans: ServicePlan[] = [];
  for (const [index, converted] of services.entries()) {
    const { service, dependencies, members = [converted] } = converted;
    const units = deployed.get(service)?.units.filter(({ pod }) => pod === undefined) ?? [];
    const files = contents[index] ?? new Map<string, string>();
    const current = {
      units,
      states: snapshot.states,
      content: files.get(units.find(({ name }) => name === converted.unit)?.hash ?? ""),
      others: files,
      containers: members
        .flatMap((one) => deployed.get(one.service)?.units ?? [])
        .filter(({ pod }) => pod),
      digest: members.flatMap(({ image }) => digestOf(image.reference, images) ?? []),
    };
    const follows = dependencies.some(({ service: other, restart }) => {
      const owner = services.find((one) => one.members?.some((each) => each.service === other));
      const action = plans.find((plan) => plan.service === (owner?.service ?? other))?.action;
      return restart && (action === "update" || action === "replace" || action === "restart");
    });
    plans.push(
      planService(converted, current, {
        restart: follows,
        recreate: members.some((one) => recreates(one.service)),
      }),
    );
  }
  return plans;
}

/** Returns the distinct files of these units, by hash. Containers in pods are left out. */
async function storedFiles(api: Client, units: readonly UnitInfo[]): Promise<Map<string, string>> {
  const files = new Map<string, string>();
  for (const { name, hash, pod } of units) {
    if (pod !== undefined || files.has(hash)) continue;
    const content = (await api.findUnit(name))?.content;
    if (content !== undefined) files.set(hash, content);
  }
  return files;
}
