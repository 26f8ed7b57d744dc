import type { Compare, KeyValue, RequestOp } from "@flotilla/kv";
import type { Logger } from "pino";
import type { RegistryKeys } from "../../state/keys.js";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { encodeRecord, type RolloutRecord, type UnitRecord } from "../../state/records.js";
import { givenIn } from "../../state/rollouts/file-on.js";
import { baseOf } from "../../state/rollouts/rollout-history.js";
import { replicasOf, surgeObstacle, surgeOf, wouldLackWrites } from "../../state/rollouts/surge.js";
import { isBatch, timedRunOf } from "../../state/runs/launch.js";
import { repeatRun } from "../../state/runs/write-run.js";
import { nextFile } from "../../state/units/next-file.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { noneUnder, putOp, unchanged } from "../../state/writes/registry.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import { Attempts } from "../attempts.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";
import type { Successors } from "../replacements/successors.js";
import { admit, type RolloutGate } from "./gate.js";
import { nextStep, type RolloutStep, type Turn, type UnitLook, wantedHash } from "./next-step.js";
import { Observer } from "./observer.js";
import { isMoving, partOn, RolloutPreparation } from "./preparation.js";
import { type SurgeFacts, withSurge } from "./surge-step.js";

export interface RolloutControllerOptions {
  readonly gates?: readonly RolloutGate[];
  /** Without it, units are replaced unprepared. */
  readonly successors?: Successors;
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
  readonly log: Logger;
  /** A monotonic clock in milliseconds; the process's by default. */
  readonly now?: () => number;
}

/** Maximum bytes of unit files per transaction. etcd's default --max-request-bytes is 1.5 MiB. */
const BYTES_MAX = 2 ** 20;

const WAIT: RolloutStep = { type: "wait" };

/** A step as one transaction. */
interface Write {
  readonly step: RolloutStep;
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
}

/**
 * Advances rolling updates step by step. It runs on the engine leader, and its writes are fenced
 * like plans.
 */
export class RolloutController implements Controller {
  readonly #options: RolloutControllerOptions;
  readonly #observer: Observer;
  readonly #attempts: Attempts;
  readonly #preparation: RolloutPreparation | undefined;

  constructor(options: RolloutControllerOptions) {
    this.#options = options;
    this.#observer = new Observer(options);
    this.#attempts = new Attempts("roll out", options.log, options.now);
    const { successors } = options;
    this.#preparation = successors && new RolloutPreparation(successors, options);
  }

  run(leadership: number): Promise<number | undefined> {
    const names = this.#options.view.rollouts.keys();
    return this.#attempts.each(names, (name) => this.#advance(name, leadership));
  }

  async #advance(name: string, leadership: number): Promise<number | undefined> {
    const { keys, view, log } = this.#options;
    const rollout = view.rollouts.get(name);
    if (rollout === undefined) return;
    const { value: record, modRevision } = rollout;
    // The records of past rollouts stay, and that of a global unit would be checked on every machine.
    if (record.given && !isMoving(record)) return;
    const write = record.given ? this.#byMachine(name, record) : this.#byUnit(name, record);
    const extra = surgeOf(name, view);
    const due = this.#observer.takeDue();
    if (write.step.type === "wait" && write.success.length === 0) return due;
    const result = await commit(this.#options, leadership, {
      compare: [unchanged(keys.rollout(name), modRevision), ...write.compare],
      success: write.success,
    });
    const message = result.succeeded ? "rollout" : "rollout step discarded: concurrent change";
    log.info({ rollout: name, ...write.step }, message);
    if (!result.succeeded) return;
    // Nobody watches a paused rollout either, so its deadlines start again.
    if (write.step.type === "turn" && write.step.phase !== "reverting") {
      for (const unit of record.units) this.#observer.forget(unit);
    }
    // The next extra instance may have the same name and file.
    if (extra !== undefined && write.step.type !== "replace") this.#observer.forget(extra);
  }

  #byUnit(name: string, record: RolloutRecord): Write {
    const { keys, view } = this.#options;
    const look = (unit: string): UnitLook => this.#observer.look(unit, record);
    // A replica's first write may be reported only after the extra instance was created.
    const { extraHash, ...withoutExtra } = record;
    if (extraHash && wouldLackWrites(name, record.contents[record.hash] ?? "", view)) {
      return this.#put(name, withoutExtra, WAIT);
    }
    const { gates = [] } = this.#options;
    const admitted = this.#admit(name, record, nextStep(record, look));
    const surged = withSurge(record, admitted, { ...this.#surgeFacts(name, record), look });
    // The failure of the extra instance has yet to pass the gates.
    const step =
      surged !== admitted && surged.type === "turn" ? admit(gates, name, surged) : surged;
    if (step.type === "surge") {
      if (extraHash === step.hash) return { step: WAIT, compare: [], success: [] };
      return this.#put(name, { ...record, extraHash: step.hash }, step);
    }
    if (step.type === "replace") {
      const noted = noteService(record, step.units, look);
      if (noted === record) return this.#replace(step.units, record);
      const value = encodeRecord("rollout", noted);
      const write = this.#replace(step.units, record, Buffer.byteLength(value));
      return { ...write, success: [putOp(keys.rollout(name), value), ...write.success] };
    }
    if (step.type !== "turn") return { step, compare: [], success: [] };
    const turned = afterTurn(record, step);
    const newcomers = isOver(turned) ? this.#newcomers(name, record) : [];
    if (newcomers.length > 0) return this.#join(name, newcomers, record);
    // The template is updated last, once all existing instances have the file.
    const follows = isOver(turned) && !record.units.includes(name) && view.units.has(name);
    const { compare, success } = this.#replace(follows ? [name] : [], turned);
    const turn = this.#turn(name, record, step);
    const guards = isOver(turned) ? this.#noNewInstances(name) : [];
    return {
      step,
      compare: [...turn.compare, ...compare, ...guards],
      success: [...turn.success, ...success],
    };
  }

  /** Returns the step if the successors are prepared and the gates let it pass, or else another. */
  #admit(name: string, record: RolloutRecord, step: RolloutStep): RolloutStep {
    const prepared = this.#preparation?.admit(name, record, step) ?? step;
    return admit(this.#options.gates ?? [], name, prepared);
  }

  /** Changes the phase. A rollout that has ended needs no extra instance. */
  #turn(name: string, before: RolloutRecord, step: Turn): Write {
    const turned = afterTurn(before, step);
    const { extraHash: _extraHash, ...withoutExtra } = turned;
    return this.#put(name, hasEnded(turned) ? withoutExtra : turned, step);
  }

  #put(name: string, record: RolloutRecord, step: RolloutStep): Write {
    const put = putOp(this.#options.keys.rollout(name), encodeRecord("rollout", record));
    return { step, compare: [], success: [put] };
  }

  #surgeFacts(template: string, record: RolloutRecord): Omit<SurgeFacts, "look"> {
    const { view, models } = this.#options;
    const name = isMoving(record) ? surgeOf(template, view) : undefined;
    return {
      // An excused unit that has no machine is reported without waiting for the deadline.
      extra: name
        ? { ...this.#observer.look(name, { ...record, excused: [name], extra: name }), name }
        : undefined,
      fileFor: (unit) => {
        const hash = wantedHash(record, unit) ?? "";
        const file = models.get(unit, { hash, content: record.contents[hash] ?? "" });
        const lacksWrites = [hash, record.hash].some((one) =>
          wouldLackWrites(template, record.contents[one] ?? "", view),
        );
        return surgeObstacle(file) === undefined && !lacksWrites ? hash : undefined;
      },
    };
  }

  /** Instances that were added after the rollout began and that it has yet to handle. */
  #newcomers(template: string, record: RolloutRecord): readonly string[] {
    const { view } = this.#options;
    const known = new Set(record.units);
    const added = replicasOf(template, view).filter((unit) => !known.has(unit));
    if (record.phase !== "reverting") return added;
    const base = baseOf(template, record);
    return added.filter((unit) => view.units.get(unit)?.value.hash !== base);
  }

  /** Succeeds unless an instance was created after the view's revision. */
  #noNewInstances(template: string): Compare[] {
    const { keys, view } = this.#options;
    const at = template.indexOf("@.");
    if (at === -1) return [];
    const range = noneUnder(keys.unit(template.slice(0, at + 1)));
    return [{ ...range, target: "create", result: "less", revision: view.revision + 1 }];
  }

  #join(name: string, newcomers: readonly string[], record: RolloutRecord): Write {
    const { keys, view } = this.#options;
    const before = { ...record.before };
    const contents = { ...record.contents };
    for (const unit of newcomers) {
      const file = view.units.get(unit)?.value;
      if (file === undefined) continue;
      // A rollback gives the template's old file to an instance that was made from the new one.
      const base = record.phase === "reverting" ? baseOf(name, record) : undefined;
      before[unit] = base ?? file.hash;
      contents[file.hash] = file.content;
    }
    const joined = { ...record, units: [...record.units, ...newcomers], before, contents };
    const success = [putOp(keys.rollout(name), encodeRecord("rollout", joined))];
    return { step: { type: "join", units: newcomers }, compare: [], success };
  }

  /** Gives units the file that the rollout wants them to have: as many as fit into one transaction. */
  #replace(units: readonly string[], record: RolloutRecord, reservedBytes = 0): Write {
    const { keys, view, store } = this.#options;
    const opsMax = txnOpsMax(store);
    const given: string[] = [];
    const compare: Compare[] = [];
    const success: RequestOp[] = [];
    let bytes = reservedBytes;
    for (const unit of units) {
      const hash = wantedHash(record, unit);
      const content = hash === undefined ? undefined : record.contents[hash];
      if (hash === undefined || content === undefined) continue;
      const file = encodeRecord("unit", nextFile(view, unit, { content, hash }));
      const cause = this.#causeWrite(unit, { content, hash }, record);
      bytes += Buffer.byteLength(file);
      // Those that are left have their turn in the next pass. Two comparisons are the transaction's own.
      const isFull = compare.length + cause.compare.length + 2 >= opsMax;
      if (isFull || (bytes > BYTES_MAX && given.length > 0)) break;
      given.push(unit);
      compare.push(unchanged(keys.unit(unit), view.units.get(unit)?.modRevision ?? 0));
      compare.push(...cause.compare);
      success.push(putOp(keys.unit(unit), file), ...cause.success);
    }
    return { step: given.length > 0 ? { type: "replace", units: given } : WAIT, compare, success };
  }

  /** Records why a job runs again with its next file. */
  #causeWrite(unit: string, file: UnitRecord, record: RolloutRecord): Omit<Write, "step"> {
    const { keys, view, models } = this.#options;
    const { model } = models.get(unit, file);
    const repeats = model !== undefined && isBatch(model) && timedRunOf(view, unit) === undefined;
    if (!repeats) return { compare: [], success: [] };

    const cause = record.phase === "reverting" ? "rollback" : (record.cause ?? "deploy");
    return repeatRun({ keys, view }, unit, cause);
  }

  /**
   * A global unit has one record for all machines. It gets the new file when they all have it; until then
   * the rollout's record says which of them do.
   */
  #byMachine(name: string, record: RolloutRecord): Write {
    const { keys, view } = this.#options;
    const machines = new Map(this.#observer.machinesOf(name).map((id) => [partOn(name, id), id]));
    const before = record.before[name] ?? "";
    const parts: RolloutRecord = {
      ...record,
      units: [...machines.keys()],
      before: Object.fromEntries([...machines.keys()].map((part) => [part, before])),
      ...(record.excused?.includes(name) ? { excused: [...machines.keys()] } : {}),
    };
    const look = (part: string): UnitLook =>
      this.#observer.lookOn(name, machines.get(part) ?? "", record);
    const wanted = nextStep(parts, look);
    const step = this.#admit(name, record, wanted);
    const own = view.units.get(name);
    if (step.type === "wait" || step.type === "surge" || own === undefined) {
      return { step: WAIT, compare: [], success: [] };
    }
    const put = (changed: RolloutRecord): RequestOp =>
      putOp(keys.rollout(name), encodeRecord("rollout", changed));
    if (step.type === "turn") {
      const turned = afterTurn(record, step);
      const follows = isOver(turned) && own.value.hash !== wantedHash(turned, name);
      const { compare, success } = this.#replace(follows ? [name] : [], turned);
      return { step, compare, success: [put(turned), ...success] };
    }
    const files: Record<string, string> = { ...givenIn(record, name, view) };
    for (const part of step.units) {
      const machine = machines.get(part);
      const hash = wantedHash(record, name);
      if (machine !== undefined && hash !== undefined) files[machine] = hash;
    }
    const given = { over: own.modRevision, files };
    const compare = [unchanged(keys.unit(name), own.modRevision)];
    return { step, compare, success: [put({ ...noteService(record, step.units, look), given })] };
  }
}

/** Records whether units are in service as they are replaced. Returns `record` if nothing is new. */
function noteService(
  record: RolloutRecord,
  units: readonly string[],
  look: (unit: string) => UnitLook,
): RolloutRecord {
  const isBack = record.phase === "reverting";
  const field = isBack ? "restored" : "excused";
  const added = units.filter((unit) => {
    const { serving, condition } = look(unit);
    if (isBack) return serving && condition !== "bad";
    // A unit that a failed rollout has left broken must prove the next version before another one stops.
    const isLeftBroken = record.abandoned?.includes(record.before[unit] ?? "") === true;
    return !serving && condition !== "idle" && !isLeftBroken;
  });
  if (added.length === 0) return record;
  return { ...record, [field]: [...new Set([...(record[field] ?? []), ...added])] };
}

/** The first failure is kept, because it is the cause of any rollback that follows. */
function afterTurn(record: RolloutRecord, { phase, reason, ...step }: Turn): RolloutRecord {
  const failure = record.failure ?? step.failure;
  return { ...record, phase, reason, ...(failure && { failure }) };
}

function hasEnded(record: RolloutRecord): boolean {
  return isOver(record) || record.phase === "failed";
}

/** Whether all units have the file that is wanted in the end. */
function isOver({ phase }: RolloutRecord): boolean {
  return phase === "done" || phase === "reverted";
}
