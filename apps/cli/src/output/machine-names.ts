import type { Client } from "@flotilla/client";
import type { Output } from "./output.js";

/** Shortens a machine ID to `113f16a7...`, unless `full` is set. */
export function machineId(id: string, full: boolean): string {
  return full ? id : `${id.slice(0, 8)}...`;
}

/** `113f16a7.../172.17.8.101`, the way fleetctl names a machine. */
export function machineLegend(id: string, ip: string | undefined, full: boolean): string {
  return ip ? `${machineId(id, full)}/${ip}` : machineId(id, full);
}

/** Returns the display name for a machine ID. */
export type MachineNamer = (id: string) => string;

interface NamingContext {
  readonly api: Client;
  readonly output: Output;
}

/** Shows machines by name: `n2`, or `n2 (113f16a7…)` with `-o wide`. A removed machine shows its ID. */
export async function machineNames({ api, output }: NamingContext): Promise<MachineNamer> {
  const names = await namesById(api);
  return (id) => nameText(id, names.get(id), output);
}

/** Shows machines by name on a terminal, and as {@link machineLegend} in a pipe, where scripts expect it. */
export async function machineLegends(
  context: NamingContext,
  full: boolean = context.output.full,
): Promise<(id: string, ip?: string) => string> {
  const { terminal, isData } = context.output;
  return terminal && !isData ? machineNames(context) : (id, ip) => machineLegend(id, ip, full);
}

async function namesById(api: Client): Promise<Map<string, string>> {
  const machines = await Promise.all([api.downMachines(), api.machines()]);
  return new Map(machines.flat().map(({ id, name }) => [id, name]));
}

/**
 * Returns a lookup of machine names for journal lines. It queries the cluster again for each new
 * ID.
 */
export function hostNames({ api }: { readonly api: Client }): (id: string) => Promise<string> {
  const names = new Map<string, string>();
  return async (id) => {
    if (!names.has(id)) {
      const machines = await api.machines().catch(() => []);
      for (const each of machines) names.set(each.id, each.name);
      // Cache a fallback, so that a machine that is gone does not cause a request per line.
      if (!names.has(id)) names.set(id, id.slice(0, 8));
    }
    return names.get(id) ?? id;
  };
}

export function nameText(id: string, name: string | undefined, { wide, full }: Output): string {
  if (name === undefined) return machineId(id, wide || full);
  return wide || full ? `${name} (${id})` : name;
}
