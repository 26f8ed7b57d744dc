import type { Client } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { errorText } from "../../../errors.js";
import type { ServicePlan } from "./plan.js";
import { type RunnerOptions, ServiceRunner } from "./service-runner.js";

/** Submits new services without starting them, so that volumes are placed knowing all their users. */
export async function submitNew(
  api: Client,
  services: readonly ConvertedService[],
  plans: readonly ServicePlan[],
): Promise<void> {
  for (const { service, unit, content, instances } of services) {
    if (plans.find((plan) => plan.service === service)?.action !== "create") continue;
    await api.put(unit, { content, desired: "inactive" });
    for (const name of instances) await api.put(name, { desired: "inactive" });
  }
}

/**
 * Runs each service's plan after those of its dependencies, and independent ones concurrently. After
 * a failure no further service is changed, but those in progress are finished.
 */
export async function applyPlans(
  services: readonly ConvertedService[],
  plans: readonly ServicePlan[],
  options: RunnerOptions,
): Promise<void> {
  const { warn } = options.context;
  const planOf = new Map(plans.map((plan) => [plan.service, plan]));
  const failures: unknown[] = [];
  const skipped: string[] = [];
  const tasks = new Map<string, Promise<void>>();
  const run = async (service: ConvertedService, plan: ServicePlan): Promise<void> => {
    await Promise.all(service.dependencies.map((one) => tasks.get(one.service)));
    if (failures.length > 0) {
      if (plan.action !== "none") skipped.push(service.service);
      return;
    }
    await new ServiceRunner(service, options).run(plan).catch((error) => failures.push(error));
  };
  for (const service of services) {
    const plan = planOf.get(service.service);
    if (plan !== undefined) tasks.set(service.service, run(service, plan));
  }
  await Promise.all(tasks.values());
  if (failures.length === 0) return;
  if (skipped.length > 0) warn(`not started or updated: ${skipped.join(", ")}`);
  for (const error of failures.slice(1)) warn(errorText(error));
  throw failures[0];
}
