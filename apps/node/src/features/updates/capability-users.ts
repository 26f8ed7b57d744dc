import { MACHINE_FACT_PREFIX } from "@flotilla/client/internal";
import { composeServiceOf } from "@flotilla/client/internal/status";
import { CAPABILITIES, type Capability, isOneOf } from "@flotilla/internal";
import { cdiCapability } from "@flotilla/units/internal";
import { parseUnit } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { CapabilityUsers } from "../feature.js";
import type { KnownMachine } from "./progress.js";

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
  // The table says for which capabilities the units' files are the only users.
  const dependants = CAPABILITIES[capability as Capability];
  const isKnown =
    rest !== undefined ||
    isOneOf(dependants, ["units", "nothing"]) ||
    [cdiCapability(""), "parent."].some((start) => capability.startsWith(start));
  return isKnown || users.length > 0 ? users.sort() : undefined;
}

function unitsThatNeed(capability: string, machine: KnownMachine, view: ClusterView): string[] {
  // A manager may lead.
  const concernsAll = !machine.record?.worker;
  const requirement = `${MACHINE_FACT_PREFIX}${capability}=yes`;
  return [...view.units].flatMap(([name, { value }]) => {
    const isHere = concernsAll || view.states.get(name)?.has(machine.id);
    if (!isHere || !value.content.includes(requirement)) return [];
    const { project, service } = composeServiceOf(parseUnit(name, value.content)) ?? {};
    return service ? `service ${service} of project ${project}` : name.replace(/@.*\./, "@.");
  });
}
