import type { Client, MachineInfo } from "@flotilla/client";
import { unitArgument } from "@flotilla/deploy/internal/units";
import { CliError } from "../errors.js";

/** The minimum length of an ID prefix. A shorter one is probably a typing error. */
const BEGINNING_MIN = 3;

/**
 * Finds a machine by name or ID prefix. Returns undefined if none matches, and throws if several
 * do.
 */
export async function findMachine(api: Client, text: string): Promise<MachineInfo | undefined> {
  const machines = await api.machines();
  const wanted = text.replace(/\.\.\.$/, "").toLowerCase();
  const named = machines.filter(({ name }) => name === text);
  const begun = machines.filter(
    ({ id }) => wanted.length >= BEGINNING_MIN && id.startsWith(wanted),
  );
  const found = named.length > 0 ? named : begun;
  if (found.length > 1) {
    throw new CliError(`"${text}" matches ${found.length} machines`, {
      details: found.map(({ id, name }) => `${id} ${name}`),
      hint: "give more of the ID",
    });
  }
  return found[0];
}

/** Like {@link findMachine}, but throws if no machine matches. */
export async function getMachine(api: Client, text: string): Promise<MachineInfo> {
  const machine = await findMachine(api, text);
  if (machine !== undefined) return machine;
  throw new CliError(`there is no machine "${text}"`, {
    hint: "flotilla machine ls lists them; a prefix of an ID is enough",
  });
}

/** The machine that a unit runs on. */
export async function machineOfUnit(api: Client, text: string): Promise<MachineInfo> {
  const { name } = unitArgument(text).name;
  const { target, global, states } = await api.unit(name);
  const machine = target ?? (states.length === 1 ? states[0]?.machine : undefined);
  const found = (await api.machines()).find(({ id }) => id === machine);
  if (found !== undefined) return found;
  throw new CliError(`unit ${name} is on ${global ? "several machines" : "no machine"}`, {
    hint: global ? "give a machine instead of the unit" : `flotilla explain ${name} shows why`,
  });
}
