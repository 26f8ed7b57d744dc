import {
  type Assignment,
  findKey,
  loadUnit,
  type MachineSpecifiers,
  parseUnitFile,
  type ServiceSection,
  type UnitName,
} from "@flotilla/units";
import { machineSize } from "./machine-size.js";

/** The sections of non-service units that run processes. */
export type ProcessOwner = "Mount" | "Swap" | "Socket";

type Given = Pick<Assignment, "section" | "key" | "value">;

/** Keys that mean something else in [Service]. */
const OWN = /^(?:Type|TimeoutSec|Exec(?:Start|Stop)(?:Pre|Post))$/;

/**
 * Copies the process settings of [Mount], [Swap] or [Socket] to [Service], because their commands
 * run like a service's.
 */
export function processSettings(
  type: ProcessOwner,
  assignments: readonly Given[],
): readonly Given[] {
  return assignments
    .filter(({ section, key }) => section === type && !OWN.test(key) && findKey("Service", key))
    .map(({ key, value }) => ({ section: "Service", key, value }));
}

/** Returns the same process settings as a service model. */
export function processSection(
  { prefix, type }: UnitName,
  owner: ProcessOwner,
  assignments: readonly Given[],
  specifiers: MachineSpecifiers,
): ServiceSection | undefined {
  // `%n` must expand to the unit's own name, not that of the synthetic service.
  const lines = processSettings(owner, assignments).map(({ key, value }) => {
    const own = value.replace(/%(.)/gs, (all, letter) => (letter === "n" ? `%p.${type}` : all));
    return `${key}=${own}\n`;
  });
  const text = `[Service]\nType=oneshot\nExecStart=/bin/mount\n${lines.join("")}`;
  const options = { specifiers, machine: machineSize() };
  return loadUnit(`${prefix}.service`, parseUnitFile(text), options).unit?.service;
}
