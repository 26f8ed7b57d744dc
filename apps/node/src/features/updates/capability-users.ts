import { MACHINE_FACT_PREFIX } from "@flotilla/client";
import type { ClusterView } from "../../state/cluster-view.js";
import { parseUnit } from "../../state/unit-models.js";
import type { KnownMachine } from "./progress.js";

/** Names the units that stop working if a machine loses a capability. */
export function unitsThatNeed(
  capability: string,
  machine: KnownMachine,
  view: ClusterView,
): string[] {
  const { worker, capabilities = [] } = machine.record ?? {};
  // A manager may lead, and a proxy serves the routes of all machines.
  const concernsAll =
    !worker || (capability === "ingress-options" && capabilities.includes("ingress"));
  const requirement = `${MACHINE_FACT_PREFIX}${capability}=yes`;
  return [...view.units].flatMap(([name, { value }]) => {
    const isHere = concernsAll || view.states.get(name)?.has(machine.id);
    if (!isHere || !value.content.includes(requirement)) return [];
    const { project, service } = parseUnit(name, value.content).compose ?? {};
    return service ? `service ${service} of project ${project}` : name.replace(/@.*\./, "@.");
  });
}
