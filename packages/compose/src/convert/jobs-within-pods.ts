import { type ProjectContext, replicasOf } from "./context.js";
import { unitStem } from "./names.js";

/** The relations that decide in which order services are deployed. */
interface Order {
  readonly services: readonly string[];
  /** Returns a value that is equal for the services of one pod, or undefined outside pods. */
  podOf(service: string): string | undefined;
  dependenciesOf(service: string): readonly string[];
}

/**
 * Refuses a job that would have to run between two services of one pod. They are deployed together, so
 * a new version could start before its migration. A project that is deployed this way gets a warning
 * instead, so that it can still be updated or return to Docker.
 */
export function checkJobsWithinPods(
  names: readonly string[],
  ownerOf: (service: string) => string | undefined,
  context: ProjectContext,
): void {
  const { project, report } = context;
  const wanted = wantedOrder(ownerOf, context);
  const deployed = deployedOrder(context);

  for (const name of names) {
    for (const [job, { condition }] of Object.entries(project.services[name]?.depends_on ?? {})) {
      // A job in a pod is refused for itself.
      if (condition !== "service_completed_successfully" || ownerOf(job) !== undefined) continue;
      if (!isInCycle(name, job, wanted)) continue;

      const joined = joinedOnCycle(job, wanted);
      const path = ["services", name, "depends_on", job];
      const hint = `remove network_mode from ${joined.join(", ")}, and address each service by its name`;
      if (isInCycle(name, job, deployed)) {
        report.warn(
          path,
          `a new version of ${name} can start before the job ${job}; ${hint}`,
          "harmless",
        );
      } else {
        const message = `the job ${job} cannot run between services that share a network through network_mode`;
        report.refuse(path, message, hint);
      }
    }
  }
}

function wantedOrder(podOf: Order["podOf"], { project: { services } }: ProjectContext): Order {
  const hasReplicas = (name: string): boolean => {
    const service = services[name];
    return service !== undefined && replicasOf(service) > 0;
  };
  return {
    services: Object.keys(services),
    podOf,
    dependenciesOf: (name) => Object.keys(services[name]?.depends_on ?? {}).filter(hasReplicas),
  };
}

function deployedOrder({ project, deployed }: ProjectContext): Order {
  const services = [...deployed.keys()];
  return {
    services,
    podOf: (name) => deployed.get(name)?.pod,
    dependenciesOf(name) {
      const awaited = deployed.get(name)?.awaitedUnits ?? [];
      return services.filter((other) => awaited.includes(`${unitStem(project, other)}.service`));
    },
  };
}

/** Tells whether a service waits for a job that cannot be deployed before it. */
function isInCycle(service: string, job: string, order: Order): boolean {
  return order.dependenciesOf(service).includes(job) && deployedBefore(job, order).has(service);
}

/**
 * Returns the services that must leave their pods to break a job's cycle. A sidecar that only shares
 * a pod with them stays, because it may rely on that network, as on a VPN.
 */
function joinedOnCycle(job: string, wanted: Order): string[] {
  const cycle = [...deployedBefore(job, wanted)].filter((service) =>
    deployedBefore(service, wanted).has(job),
  );
  const areLinked = (one: string, other: string): boolean =>
    wanted.dependenciesOf(one).includes(other) || wanted.dependenciesOf(other).includes(one);

  return cycle.filter((service) => {
    const owner = wanted.podOf(service) ?? service;
    return owner !== service && cycle.some((other) => other !== owner && areLinked(service, other));
  });
}

/** Returns a service and those that are deployed before it or together with it. */
function deployedBefore(service: string, order: Order): Set<string> {
  const reached = new Set([service]);
  // The loop also visits the services that it adds.
  for (const name of reached) {
    const pod = order.podOf(name);
    const members = pod ? order.services.filter((other) => order.podOf(other) === pod) : [];
    for (const other of [...order.dependenciesOf(name), ...members]) reached.add(other);
  }
  return reached;
}
