import type { Moment } from "../clock.js";
import type { Sandbox } from "../runtime.js";
import type { SavedMachine } from "../service/machine-state.js";

/**
 * The definition of a running service whose own file this supervisor cannot load. The command never
 * runs: the unit cannot be started until a usable file is loaded.
 */
export const PLACEHOLDER_SERVICE = "[Service]\nExecStart=/bin/false\n";

/** Replaces handover state that this supervisor cannot read. */
export interface ForeignState {
  readonly isForeign: true;
  /** The process that counts as the main one. */
  readonly mainPid: number;
}

/** Distinguishes a {@link ForeignState} from the state of a unit. */
export function isForeignState(state: unknown): state is ForeignState {
  return (state as Partial<ForeignState> | undefined)?.isForeign === true;
}

/** Returns the state that each service's sandbox shows, by unit name. */
export async function foreignStates(
  sandboxes: ReadonlyMap<string, Sandbox>,
): Promise<ReadonlyMap<string, ForeignState>> {
  const services = [...sandboxes].filter(([name]) => name.endsWith(".service"));
  const states = services.map(async ([name, one]) => [name, await foreignState(one)] as const);
  return new Map(await Promise.all(states));
}

/** Finds the oldest live process that the earlier supervisor started, or else any live process. */
async function foreignState(sandbox: Sandbox): Promise<ForeignState> {
  const pids = await sandbox.pids().catch((): readonly number[] => []);
  const started = sandbox.adopted?.find(({ pid }) => pids.includes(pid));
  return { isForeign: true, mainPid: started?.pid ?? pids[0] ?? 0 };
}

/** Turns the state of a new machine into that of a service that is simply running. */
export function runningState(
  fresh: SavedMachine,
  { mainPid }: ForeignState,
  now: Moment,
): SavedMachine {
  const times = { stateChangedAt: now.wall, stateSince: now.steady, upSince: now.steady };
  const processes = { mainPid, mainKnown: true, populated: mainPid > 0, executed: true };
  // Commands are numbered, and an adopted process with the same number would be taken for one.
  const spawns = 1_000_000;
  const sub = mainPid > 0 ? "running" : "exited";
  return { ...fresh, fields: { ...fresh.fields, ...times, ...processes, spawns, sub } };
}
