import type { MachineInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { parseUnitFile } from "@flotilla/units";

/** Tells whether the placement keys of all these services allow a machine. */
export function suits(machine: MachineInfo, services: readonly ConvertedService[]): boolean {
  const facts: Readonly<Record<string, string | undefined>> = {
    ...machine.metadata,
    ...Object.fromEntries((machine.capabilities ?? []).map((name) => [`flotilla.${name}`, "yes"])),
    "flotilla.machine": machine.id,
    "flotilla.architecture": machine.architecture,
  };
  const allows = ({ content, pod }: ConvertedService): boolean => {
    const file = parseUnitFile(pod?.content ?? content);
    const names = file.values("X-Flotilla", "Machine").flatMap((value) => value.split(" "));
    const pairs = file.values("X-Fleet", "MachineMetadata");
    const keys = pairs.map((pair) => pair.slice(0, pair.indexOf("=")));
    const hasName = names.length === 0 || names.includes(machine.name);
    return hasName && keys.every((key) => pairs.includes(`${key}=${facts[key]}`));
  };
  return machine.capabilities?.includes("containers") === true && services.every(allows);
}
