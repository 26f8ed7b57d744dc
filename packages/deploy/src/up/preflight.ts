import type { MachineInfo, ServicePlan, UnitInfo } from "@flotilla/client";
import { formatLocation, type Project } from "@flotilla/compose";
import type { ConvertedService, External } from "@flotilla/compose/convert";
import { type Capability, hasCapability } from "@flotilla/internal";
import { DeployError } from "../errors.js";

/** The facts about the cluster that decide whether a project can run. */
export interface ClusterFacts {
  readonly machines: readonly MachineInfo[];
  readonly units: readonly UnitInfo[];
  readonly has: (external: External) => boolean;
}

/** Throws, before anything changes, if the cluster cannot run these services. */
export function checkCluster(
  project: Project,
  services: readonly ConvertedService[],
  plans: readonly ServicePlan[],
  { machines, units, has }: ClusterFacts,
): void {
  const problems = new Map<string, string>();
  const able = (capability: Capability): number =>
    machines.filter((machine) => hasCapability(machine, capability)).length;
  for (const { service, unit, timer, facts, instances, externals, onePerMachine } of services) {
    const where = formatLocation(project.locate(["services", service]));
    const taken = units.find(
      ({ name, compose }) =>
        (name === unit || name === timer?.unit || instances.includes(name)) &&
        (compose?.project !== project.name || compose.service !== service),
    );
    if (taken !== undefined) {
      const owner = taken.compose ? `project ${taken.compose.project}` : "no Compose project";
      const hint = "rename the service, or choose another project name with -p";
      problems.set(`${where}: the unit ${taken.name} exists and belongs to ${owner}`, hint);
    }
    for (const external of externals.filter((one) => !has(one))) {
      const { kind, name, location } = external;
      const hint = `create it with flotilla ${kind} ${kind === "volume" ? "create" : "set"} ${name}`;
      problems.set(
        `${formatLocation(location)}: the external ${kind} ${name} does not exist`,
        hint,
      );
    }
    const { add = [] } = plans.find((plan) => plan.service === service) ?? {};
    if (add.length === 0) continue;
    if (able("containers") === 0) {
      problems.set("no machine can run containers", "flotilla doctor shows what they lack");
    } else if (able("network") === 0 && facts.needsNetwork) {
      const hint = "start flotillad with --network, which init and join turn on";
      problems.set("no machine has container networking", hint);
    } else if (onePerMachine && instances.length > able("containers")) {
      const message = `${service} has ${instances.length} replicas that each need their own machine`;
      const hint = "use x-flotilla.ingress or a port range instead of a fixed host port";
      problems.set(`${where}: ${message}, but the cluster has ${able("containers")}`, hint);
    }
  }
  if (problems.size === 0) return;
  const details = [...problems].flatMap(([message, hint]) => [message, `  hint: ${hint}`]);
  throw new DeployError("cannot-run", `cannot run project ${project.name} here`, {
    details,
  });
}
