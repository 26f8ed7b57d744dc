import { splitPins } from "@flotilla/client/internal";
import type { Action } from "@flotilla/scheduler";
import type { RegistryKeys } from "../../state/keys.js";
import type { ReplacementCause } from "../../state/kinds/replacements.js";
import { isExposed } from "../../state/membership/distant.js";
import { belongsOn } from "../../state/placement/belongs-on.js";
import { modelOf } from "../../state/placement/ties.js";
import { isServing } from "../../state/readiness.js";
import { encodeRecord, type Records, type UnitRecord } from "../../state/records.js";
import {
  describeRefusal,
  mayGoElsewhere,
  refusalsIn,
  requestFor,
  type Successor,
} from "../../state/rollouts/successors.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { GuardedWrite } from "../../state/writes/guarded-writes.js";
import { putOp, unchanged } from "../../state/writes/registry.js";

/** The longest time for which a preparation delays a move. */
export const MOVE_PREPARATION_MS = 240_000;

/** A unit's next run, which a machine is to prepare. */
export interface SuccessorRequest extends Pick<Successor, "machine" | "limitMs"> {
  readonly cause: ReplacementCause;
  readonly unit: string;
  /** The machine of the run that keeps serving meanwhile. */
  readonly from: string;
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
export function nameOf({ unit, from }: Pick<SuccessorRequest, "unit" | "from">): string {
  return `${unit}/${from}`;
}

/** A run has one replacement at a time. A shutdown cannot wait, and a move takes the newest file along. */
export function outranks(cause: ReplacementCause, other: ReplacementCause): boolean {
  const first: readonly ReplacementCause[] = [
    "restart",
    "replace",
    "update",
    "restore",
    "shutdown",
  ];
  return first.indexOf(cause) > first.indexOf(other);
}

/** Returns the write that begins a replacement, or undefined while the run's previous one is switching. */
export function beginning(
  request: SuccessorRequest,
  { keys, view }: { readonly keys: RegistryKeys; readonly view: ClusterView },
): GuardedWrite | undefined {
  const { unit, cause, from, machine, limitMs } = request;
  const { hash, content } = request.file;
  const known = view.records.replacement.get(nameOf(request));
  const earlier = known?.value;
  if (earlier?.phase === "switching") return undefined;

  const isSameMove = earlier?.next?.file.hash === hash && [earlier, request].every(mayGoElsewhere);
  const { [machine]: _askedAgain, ...refusedBy } = isSameMove ? refusalsIn(earlier) : {};
  const next = { machine, file: { hash, content }, limitMs };
  const record: Records["replacement"] = {
    cause,
    phase: "preparing",
    startedAt: view.states.get(unit)?.get(from)?.value.startedAt ?? 0,
    next,
    ...(Object.keys(refusedBy).length > 0 && { refusedBy }),
  };
  const key = keys.of("replacement", nameOf(request));
  const requestKey = keys.of("replacementRequest", nameOf(request));
  return {
    compare: [unchanged(key, known?.modRevision ?? 0)],
    success: [
      putOp(key, encodeRecord("replacement", record)),
      putOp(requestKey, encodeRecord("replacementRequest", requestFor(next))),
    ],
  };
}

/** Returns the stored record of a request. Another replacement of the same run does not count. */
export function storedFor(
  view: ClusterView,
  request: SuccessorRequest,
): Records["replacement"] | undefined {
  const record = view.records.replacement.get(nameOf(request))?.value;
  if (record?.cause !== request.cause || record.phase === "switching") return undefined;
  const { machine, file } = record.next ?? {};
  return machine === request.machine && file?.hash === request.file.hash ? record : undefined;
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
    .map(([machine]) => machine)
    .filter((machine) => mayHaveFile(machine, unit, { view, models }));
}

/** Tells whether a unit's replacement, which has its next file, may name a machine. An exposed one can report any unit. */
export function mayHaveFile(machine: string, unit: string, { view, models }: Cluster): boolean {
  if (!isExposed(view, machine)) return true;
  const model = modelOf(unit, view, models);
  return model !== undefined && belongsOn(model, machine, view);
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
  cause: ReplacementCause,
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
