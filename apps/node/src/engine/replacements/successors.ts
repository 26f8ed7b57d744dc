import type { Action } from "@flotilla/scheduler";
import type { UnitRecord } from "../../state/records.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { type Forecast, type ForecastSource, forecast, type NextFiles } from "./forecast.js";
import {
  nameOf,
  needsPreparation,
  outranks,
  type Preparation,
  preparationOf,
  type Refusal,
  requestsForMoves,
  type SuccessorRequest,
  servingMachinesOf,
} from "./requests.js";

export type { Preparation };

/** The dependencies of {@link Successors}. */
export interface SuccessorsOptions extends ForecastSource {
  /** A monotonic clock in milliseconds; the process's by default. */
  readonly now?: () => number;
}

/** A unit that is to get a file. */
export interface NextRun {
  readonly unit: string;
  readonly file: UnitRecord;
  /** The machines on which the runs that it replaces serve. */
  readonly from: readonly string[];
  /** The machine that a new unit takes over, if it fits there. */
  readonly machine?: string | undefined;
}

/** The circumstances of an update. */
export interface UpdateOptions {
  /** `update` by default. A `restore` brings data back, so only its images can be checked. */
  readonly cause?: "update" | "replace" | "restore";
  /** The longest time that a machine may take. */
  readonly limitMs: number;
  /** The units that are destroyed first. Their room counts as free. */
  readonly destroyed?: readonly string[];
  /** Returns the files that other updates are bringing, which may make room. */
  readonly concurrent?: () => NextFiles;
}

/** How long an update that fits nowhere waits for room, which the same deployment may be freeing. */
const ROOM_MS = 3_000;
/** An operation's deadline may be too short for a busy machine that has everything. */
const LIMIT_MS_MIN = 30_000;
const POOL_NOTE = " (a pool adds none for a running unit, so raise the pool's --min first)";

/**
 * The one way in which an operation learns whether it may stop a unit that is to run again. It asks in
 * every pass of the engine until it has acted. `ReplacementController` then stores the requests of that
 * pass, and deletes the others. A new leader's operations ask again, and find the stored answers.
 */
export class Successors {
  readonly #options: SuccessorsOptions;
  #requests = new Map<string, SuccessorRequest>();
  /** Since when each unit has fitted nowhere, as of this pass and of the last one. */
  #unplaced = new Map<string, number>();
  #unplacedBefore = new Map<string, number>();

  constructor(options: SuccessorsOptions) {
    this.#options = options;
  }

  /** Prepares the scheduler's moves. After a refusal, its next plan avoids that machine. */
  ofMoves(actions: readonly Action[], cause: "move" | "shutdown"): Preparation {
    return this.#ask(requestsForMoves(actions, cause, this.#options));
  }

  /** Prepares units on the machine to which their data moves. Those of a machine that shuts down need not wait. */
  ofVolumeMove(units: readonly string[], machine: string): Preparation {
    const { view } = this.#options;
    const moves = units.map((unit) => ({ type: "schedule" as const, unit, machine }));
    const requests = requestsForMoves(moves, "volume-move", this.#options);
    return this.#ask(requests.filter(({ from }) => view.machines.get(from)?.value.schedulable));
  }

  /** Prepares the next runs of units on the machines where they serve. A global unit names its machine. */
  ofRestart(
    parts: readonly { readonly unit: string; readonly machine?: string }[],
    limitMs: number,
  ): Preparation {
    const { view, models } = this.#options;
    const requests = parts.flatMap(({ unit, machine: named }) =>
      servingMachinesOf(unit, this.#options).flatMap((machine): SuccessorRequest | [] => {
        const file = (named ?? machine) === machine ? fileOn(view, unit, machine) : undefined;
        if (file === undefined || !needsPreparation(unit, file, models)) return [];
        const limit = Math.max(limitMs, LIMIT_MS_MIN);
        return { unit, machine, file, from: machine, cause: "restart", limitMs: limit };
      }),
    );
    return this.#ask(requests);
  }

  /** Finds the machines that would run units with their next files, and prepares them there. */
  ofUpdate(runs: readonly NextRun[], options: UpdateOptions): Preparation {
    const { view, models } = this.#options;
    const { cause = "update" } = options;
    const interrupted = runs.filter(({ from }) => from.length > 0);
    const forecasts = this.#forecast(interrupted, options);
    const limitMs = Math.max(options.limitMs, LIMIT_MS_MIN);

    const requests: SuccessorRequest[] = [];
    let misfit: Refusal | undefined;
    for (const { unit, file, from } of interrupted) {
      const { machines = from, reason } = forecasts.get(unit) ?? {};
      if (reason !== undefined && cause !== "restore") misfit ??= misfitOf(unit, reason, view);
      if (!needsPreparation(unit, file, models)) continue;
      // The further machines of a global unit have no run to interrupt.
      const staying = machines.filter((machine) => from.includes(machine));
      for (const machine of staying.length > 0 ? staying : machines.slice(0, 1)) {
        const old = staying.length > 0 ? machine : (from[0] ?? "");
        requests.push({ unit, machine, file, from: old, cause, limitMs });
      }
    }

    if (misfit === undefined) return this.#ask(requests);
    return this.#hasWaitedForRoom(misfit.unit) ? misfit : { type: "preparing" };
  }

  /** Ends a pass, and returns its requests by the names of their records. */
  takeRequests(): ReadonlyMap<string, SuccessorRequest> {
    const requests = this.#requests;
    this.#requests = new Map();
    this.#unplacedBefore = this.#unplaced;
    this.#unplaced = new Map();
    return requests;
  }

  #ask(requests: readonly SuccessorRequest[]): Preparation {
    for (const request of requests) {
      const name = nameOf(request);
      const other = this.#requests.get(name);
      if (other === undefined || outranks(request.cause, other.cause)) {
        this.#requests.set(name, request);
      }
    }
    return preparationOf(this.#options.view, requests);
  }

  #forecast(runs: readonly NextRun[], options: UpdateOptions): Map<string, Forecast> {
    const { destroyed = [], concurrent } = options;
    const files = new Map<string, UnitRecord | undefined>();
    for (const unit of destroyed) files.set(unit, undefined);
    for (const { unit, file } of runs) files.set(unit, file);
    const places = new Map(runs.flatMap(({ unit, machine }) => (machine ? [[unit, machine]] : [])));

    const alone = forecast(files, places, this.#options);
    const fits = [...alone.values()].every(({ reason }) => reason === undefined);
    if (fits || concurrent === undefined) return alone;
    // Two services may swap their ports, or one may shrink while the other grows.
    return forecast(new Map([...concurrent(), ...files]), places, this.#options);
  }

  #hasWaitedForRoom(unit: string): boolean {
    const nowMs = this.#options.now?.() ?? performance.now();
    const sinceMs = this.#unplacedBefore.get(unit) ?? nowMs;
    this.#unplaced.set(unit, sinceMs);
    return nowMs - sinceMs >= ROOM_MS;
  }
}

function misfitOf(unit: string, why: string, view: ClusterView): Refusal {
  const hasPools = view.constraints.some((rule) => rule.addsMachines?.(view));
  const reason = `${unit} has no machine: ${why}${hasPools ? POOL_NOTE : ""}`;
  return { type: "refused", unit, cause: "unplaced", reason };
}
