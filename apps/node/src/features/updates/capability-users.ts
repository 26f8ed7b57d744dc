import { MACHINE_FACT_PREFIX } from "@flotilla/client";
import { cdiCapability } from "@flotilla/units";
import { parseUnit } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { CapabilityUsers } from "../feature.js";
import type { KnownMachine } from "./progress.js";

/** Only units need these, and their files say so. */
const OF_UNITS = [
  "aci",
  "confinement",
  "containers",
  "host-pid",
  "ingress",
  "network",
  "pods",
  "quadlet-keys",
  "store",
  "cgroup-options",
  "container-hooks",
  "variable-sets",
  "volume-options",
  "wait-for",
];

/** Nothing that is stored depends on these. Each request checks for them, or they describe the machine. */
const WITHOUT_USERS = [
  "build-options",
  "context-cache",
  "docker-engine",
  "docker-writers",
  "freezer",
  "host-config",
  "images",
  "manager",
  "no-container-init",
  "partial-contexts",
  "path-treatments",
  "selection",
  "shared-data",
  "sources",
  "updates",
  "volume-imports",
  // An earlier release reads the settings in the project's record, and mounts the uploads.
  "declarations",
  "local-paths",
];

/**
 * Names the units, settings and data that stop working if a machine loses a capability. Returns
 * undefined if that is not known, as for a capability of a newer release.
 */
export function usersOf(
  capability: string,
  machine: KnownMachine,
  view: ClusterView,
  others: CapabilityUsers,
): string[] | undefined {
  const rest = others(capability, view);
  const users = [...new Set([...unitsThatNeed(capability, machine, view), ...(rest ?? [])])];
  const isKnown =
    rest !== undefined ||
    [...OF_UNITS, ...WITHOUT_USERS].includes(capability) ||
    [cdiCapability(""), "parent."].some((start) => capability.startsWith(start));
  return isKnown || users.length > 0 ? users.sort() : undefined;
}

function unitsThatNeed(capability: string, machine: KnownMachine, view: ClusterView): string[] {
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
