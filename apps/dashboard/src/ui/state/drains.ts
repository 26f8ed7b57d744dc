import { drainUnits, unitsWithMovingData, whyNoOtherFits } from "@flotilla/client/internal/status";
import { call, ifNotFound } from "../api/http.js";

/** The units of one machine whose reason is fetched. */
const REASONS_MAX = 24;

/** How far the drain of a machine has come. */
export interface Drain {
  /** The units that have yet to leave, or to become healthy elsewhere. */
  readonly moving: readonly string[];
  /** The units that the drain cannot move. `reason` follows the name. */
  readonly staying: readonly { readonly unit: string; readonly reason: string }[];
}

/** Loads the drains of the machines with these IDs. */
export async function loadDrains(
  machines: readonly string[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, Drain>> {
  const drains = new Map<string, Drain>();
  if (machines.length === 0) return drains;
  // Read first: if a move fails in between, its units are back on the machine.
  const volumes = await call("GET /flotilla/v1/volumes", { signal });
  const units = await call("GET /flotilla/v1/units", { signal });
  const states = await call("GET /flotilla/v1/states", { signal });

  for (const machine of machines) {
    const copying = unitsWithMovingData(volumes, machine);
    const { present, arriving, jobs } = drainUnits(units, states, machine);
    const placed = units.filter(({ name, target }) => target === machine && present.includes(name));
    const idle = placed.filter(({ name }) => !copying.includes(name) && !jobs.includes(name));
    const reasons = await Promise.all(
      idle.slice(0, REASONS_MAX).map(({ name }) => whyItStays(name, machine, signal)),
    );
    const staying = reasons.flat();
    const all = new Set([...copying, ...present, ...arriving.map(({ name }) => name)]);
    for (const { unit } of staying) all.delete(unit);
    drains.set(machine, { moving: [...all], staying });
  }
  return drains;
}

async function whyItStays(
  unit: string,
  machine: string,
  signal: AbortSignal,
): Promise<Drain["staying"]> {
  const input = { parameters: { name: unit }, signal };
  const explanation = await call("GET /flotilla/v1/units/:name/explain", input).catch(ifNotFound);
  if (explanation === undefined) return [];
  const { stays } = explanation;
  const reason = stays === undefined ? whyNoOtherFits(explanation, machine) : `stays: ${stays}`;
  return reason === undefined ? [] : [{ unit, reason }];
}
