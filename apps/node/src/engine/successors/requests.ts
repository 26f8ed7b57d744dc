import { splitPins } from "@flotilla/client/internal";
import type { Action } from "@flotilla/scheduler";
import type { SuccessorCause } from "../../state/kinds/replacements.js";
import { isServing } from "../../state/readiness.js";
import type { Records, UnitRecord } from "../../state/records.js";
import { describeRefusal } from "../../state/rollouts/successors.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** The longest time for which a preparation delays a move. */
export const MOVE_PREPARATION_MS = 240_000;

/** A unit's next run, which a machine is to prepare. */
export interface SuccessorRequest extends Pick<Records["successor"], "cause" | "from" | "limitMs"> {
  readonly unit: string;
  readonly machine: string;
  readonly file: UnitRecord;
}

/** The reason why a unit must not be replaced. */
export interface Refusal {
  readonly type: "refused";
  readonly unit: string;
  /** Absent if the unit fits on no machine. */
  readonly machine?: string;
  /** As in a rollout's failure: `unplaced`, `image` or `unprepared`. */
  readonly cause: string;
  /** A sentence that begins with the unit's name. */
  readonly reason: string;
}

/** The progress of the successors of an operation. The old runs may stop only once it is `ready`. */
export type Preparation = { readonly type: "ready" | "preparing" } | Refusal;

/** The records, and their parsed files. */
export interface Cluster {
  readonly view: ClusterView;
  readonly models: UnitModels;
}

/** Returns the name of a request's record. */
export function nameOf({ unit, machine }: SuccessorRequest): string {
  return `${unit}/${machine}`;
}

/** Returns the record with which a request begins. */
export function recordOf({ cause, from, file, limitMs }: SuccessorRequest): Records["successor"] {
  const { hash, content } = file;
  return { cause, from, file: { hash, content }, limitMs, phase: "preparing" };
}

/** Returns the stored record of a request. Another operation's record of the same name does not count. */
export function storedFor(
  view: ClusterView,
  request: SuccessorRequest,
): Records["successor"] | undefined {
  const record = view.records.successor.get(nameOf(request))?.value;
  const isSame = record?.cause === request.cause && record.file.hash === request.file.hash;
  return isSame ? record : undefined;
}

/** Reads the machines' answers. A refusal counts at once, and readiness only once all are ready. */
export function preparationOf(
  view: ClusterView,
  requests: readonly SuccessorRequest[],
): Preparation {
  let isReady = true;
  for (const request of requests) {
    const { unit, machine } = request;
    const { phase, problem } = storedFor(view, request) ?? {};
    if (phase === "refused") {
      const reason = `${unit} ${describeRefusal(view, machine, problem?.message ?? "")}`;
      return { type: "refused", unit, machine, cause: problem?.cause ?? "unprepared", reason };
    }
    isReady &&= phase === "ready";
  }
  return { type: isReady ? "ready" : "preparing" };
}

/** Lists the machines on which a unit serves, and is meant to. Without one, its stop interrupts nothing. */
export function servingMachinesOf(unit: string, { view, models }: Cluster): string[] {
  const file = view.units.get(unit)?.value;
  const isGlobal = file !== undefined && models.get(unit, file).model?.fleet.global === true;
  const target = view.schedule.get(unit)?.value.machine;
  return [...(view.states.get(unit) ?? [])]
    .filter(([machine, { value }]) => isServing(value) && (isGlobal || machine === target))
    .map(([machine]) => machine);
}

/** Tells whether a start needs anything that can be prepared. A pod stands for its containers. */
export function needsPreparation(unit: string, file: UnitRecord, models: UnitModels): boolean {
  const { model } = models.get(unit, file);
  if (model === undefined || model.container?.pod !== undefined) return false;
  const hasPins = Object.keys(splitPins(file.content).pins).length > 0;
  return model.container !== undefined || model.pod !== undefined || hasPins;
}

/** Returns the requests for those units of the scheduler's moves that serve. */
export function requestsForMoves(
  actions: readonly Pick<Action, "type" | "unit" | "machine">[],
  cause: SuccessorCause,
  { view, models }: Cluster,
): SuccessorRequest[] {
  return actions.flatMap(({ type, unit, machine }) => {
    const file = view.units.get(unit)?.value;
    const [from] = servingMachinesOf(unit, { view, models });
    if (type !== "schedule" || file === undefined || from === undefined) return [];
    if (from === machine || !needsPreparation(unit, file, models)) return [];
    return { unit, machine, file, from, cause, limitMs: MOVE_PREPARATION_MS };
  });
}
