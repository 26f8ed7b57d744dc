import type { Client, ServicePlan } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { errorText } from "../../../errors.js";
import { concurrently } from "../../../units/concurrently.js";
import type { Deployment } from "../up/pods.js";
import { type RunnerOptions, ServiceRunner } from "./service-runner.js";

/**
 * Submits new services without starting them, so that volumes are placed knowing all their users,
 * and a service shows as created while it waits. Other services are submitted when they start.
 */
export async function submitNew(
  api: Client,
  services: readonly ConvertedService[],
  plans: readonly ServicePlan[],
): Promise<void> {
  const early = services.filter(
    ({ service, content, dependencies }) =>
      plans.find((plan) => plan.service === service)?.action === "create" &&
      (dependencies.length > 0 || /^(?:Volume|Mount)=/m.test(content)),
  );
  await concurrently(early, ({ unit, content }) => api.put(unit, { content, desired: "inactive" }));
  await concurrently(
    early.flatMap(({ instances }) => instances),
    (name) => api.put(name, { desired: "inactive" }),
  );
}

/** The two phases of a service's change. Each resolves to whether it succeeded. */
interface Task {
  readonly launched: Promise<boolean>;
  readonly ready: Promise<boolean>;
}

/**
 * Runs each service's plan after those of its dependencies, and independent ones concurrently. A
 * failure holds back only the services that require the failed one.
 */
export async function applyPlans(
  services: readonly Deployment[],
  plans: readonly ServicePlan[],
  options: RunnerOptions,
): Promise<void> {
  const failures: unknown[] = [];
  const skipped: string[] = [];
  const tasks = new Map<string, Task>();
  for (const service of services) {
    const plan = plans.find((one) => one.service === service.service);
    if (plan === undefined) continue;
    const abandoned = new AbortController();
    const runner = new ServiceRunner(service, options, abandoned.signal);
    const attempt = (work: Promise<void>): Promise<boolean> =>
      work.then(
        () => true,
        (error: unknown) => {
          if (error !== abandoned.signal.reason) failures.push(error);
          return false;
        },
      );
    const gates = service.dependencies.map(async ({ service: name, state, required }) => {
      const { launched, ready } = tasks.get(name) ?? {};
      void ready?.then((isReady) => isReady || !required || abandoned.abort());
      // A service that only has to be started may not become healthy before its dependant runs.
      return (await (state === "started" ? launched : ready)) !== false || !required;
    });
    const launched = Promise.all(gates).then((open) => {
      if (open.every(Boolean)) return attempt(runner.launch(plan));
      if (plan.action !== "none") skipped.push(service.service);
      return false;
    });
    // A pod is ready when its containers are, and they have the reasons if it is not.
    for (const member of service.members ?? [service]) {
      const own = member === service ? runner : runner.forMember(member);
      const ready = launched.then((isLaunched) => isLaunched && attempt(own.untilReady(plan)));
      void ready.then((isReady) => isReady || abandoned.abort());
      tasks.set(member.service, { launched, ready });
    }
  }
  await Promise.all([...tasks.values()].map(({ ready }) => ready));
  if (failures.length === 0) return;
  const { warn } = options.context;
  if (skipped.length > 0) warn(`not started or updated: ${skipped.join(", ")}`);
  for (const error of failures.slice(1)) warn(errorText(error));
  throw failures[0];
}
