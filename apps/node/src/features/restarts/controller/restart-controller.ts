import { messageOf } from "@flotilla/internal";
import { Attempts } from "../../../engine/attempts.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { Observer } from "../../../engine/rollouts/observer.js";
import { NodeError } from "../../../errors.js";
import { encodeRecord, type StateRecord } from "../../../state/records.js";
import { launchOf } from "../../../state/runs/launch.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import type { RestartPart, RestartRecord } from "../records.js";
import { nextRestart } from "./next-restart.js";

/** The parts of the daemon that {@link RestartController} uses. */
export interface RestartControllerOptions
  extends Pick<FeatureContext, "store" | "keys" | "view" | "models" | "planner" | "log"> {
  readonly successors: Pick<FeatureContext["successors"], "ofRestart">;
  /** Restarts a unit on a machine, and resolves to the job's result. */
  readonly restart: (unit: string, machine: string) => Promise<string>;
  /** A monotonic clock in milliseconds; the process's by default. */
  readonly now?: () => number;
}

/** This leader's request for the current part of one restart. */
interface Request {
  /** The revision of the record that named the part. */
  readonly revision: number;
  readonly firstMs: number;
  answer?: {
    readonly atMs: number;
    readonly result?: string;
    readonly error?: string;
    /** The machine has left the unit running, because it could not start it again. */
    readonly isRefused?: boolean;
  };
}

const POLL_MS = 250;
/** The delay before a failed request is repeated, and the time for a state to follow an answer. */
const SETTLE_MS = 2_000;

/**
 * Carries out rolling restarts. The record names a part before its machine is asked, and the part's
 * state shows whether it has restarted since. So a new leader neither skips nor repeats one.
 */
export class RestartController implements Controller {
  readonly #options: RestartControllerOptions;
  readonly #now: () => number;
  readonly #attempts: Attempts;
  readonly #observers = new Map<string, Observer>();
  readonly #requests = new Map<string, Request>();
  #leadership: number | undefined;

  constructor(options: RestartControllerOptions) {
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
    this.#attempts = new Attempts("restart", options.log, options.now);
  }

  run(leadership: number): Promise<number | undefined> {
    if (leadership !== this.#leadership) this.#observers.clear();
    this.#leadership = leadership;
    const names = this.#options.view.records.restart.keys();
    return this.#attempts.each(names, (name) => this.#advance(name, leadership));
  }

  async #advance(name: string, leadership: number): Promise<number | undefined> {
    const { keys, view, log } = this.#options;
    const stored = view.records.restart.get(name);
    if (stored === undefined) return undefined;
    const { value: record, modRevision } = stored;
    const isRunning = record.phase === "running";
    const next = isRunning ? this.#decide(name, record, modRevision) : undefined;
    const isOrphan = !isRunning && record.parts.every(({ unit }) => view.isAbsent("unit", unit));
    if (next === undefined && !isOrphan) return isRunning ? POLL_MS : undefined;
    const key = keys.of("restart", name);
    // One part stands for all, which may be more than a transaction can compare.
    const gone = isOrphan ? record.parts.slice(0, 1) : [];
    const stillGone = gone.map(({ unit }) => view.lookup("unit", unit).unchanged);
    const { succeeded, revision } = await commit(this.#options, leadership, {
      compare: [unchanged(key, modRevision), ...stillGone],
      success: [next ? putOp(key, encodeRecord("restart", next)) : deleteOp(key)],
    });
    if (!succeeded || next === undefined) return 0;
    this.#requests.delete(name);
    if (next.phase !== "running") {
      this.#observers.delete(name);
      log.info({ unit: name, phase: next.phase, reason: next.reason }, "rolling restart ended");
    }
    const part = next.current && next.parts[next.current.index];
    // At once, so that a unit that is restarting by itself is not taken for done.
    if (part) this.#request(name, part, { revision, firstMs: this.#now() });
    return 0;
  }

  /** Returns the next record, or undefined to wait. */
  #decide(name: string, record: RestartRecord, revision: number): RestartRecord | undefined {
    const { view, successors } = this.#options;
    if (record.current) {
      // The other parts stay prepared. So does this one, until its machine switches.
      const { index, changedAt } = record.current;
      const isAhead = (part: RestartPart, i: number): boolean =>
        i === index ? this.#stateOf(part)?.changedAt === changedAt : !part.restarted;
      successors.ofRestart(record.parts.filter(isAhead), record.deadlineMs);
      return this.#follow(name, record, revision);
    }

    // A rollout takes units out of service too.
    const phase = view.rollouts.get(name)?.value.phase;
    if (phase === "running" || phase === "reverting") return undefined;
    const observer = this.#observers.getOrInsertComputed(name, () => new Observer(this.#options));
    const step = nextRestart(record, ({ unit, machine }, expected) => {
      if (machine === undefined) return observer.look(unit, expected);
      if (view.machines.has(machine)) return observer.lookOn(unit, machine, expected);
      return { hash: undefined, condition: "idle", serving: false };
    });
    if (step.type === "end") return { ...record, ...step.result };

    // No part stops until all are prepared.
    const rest = record.parts.filter(({ restarted }) => !restarted);
    const preparation = successors.ofRestart(rest, record.deadlineMs);
    if (preparation.type === "refused") {
      const { unit, machine, cause, reason } = preparation;
      const failure = { cause, unit, ...(machine && { machine }) };
      return { ...record, phase: "failed", reason, failure };
    }
    if (step.type === "wait" || preparation.type === "preparing") return undefined;

    const { index, excused } = step;
    const part = record.parts[index]!;
    const current = { index, changedAt: this.#stateOf(part)?.changedAt ?? 0 };
    return { ...record, parts: record.parts.with(index, { ...part, excused }), current };
  }

  /** Waits until the current part has been restarted, and repeats a request that was lost. */
  #follow(
    name: string,
    { current, ...record }: RestartRecord,
    revision: number,
  ): RestartRecord | undefined {
    const { index, changedAt } = current!;
    const part = record.parts[index]!;
    const known = this.#requests.get(name);
    const request = known?.revision === revision ? known : undefined;
    const { result, error, isRefused, atMs = this.#now() } = request?.answer ?? {};
    const state = this.#stateOf(part);
    const fail = (cause: string, reason: string): RestartRecord => {
      const machine = this.#machineOf(part);
      const failure = { cause, unit: part.unit, ...(machine && { machine }) };
      return { ...record, phase: "failed", reason: `${part.unit} ${reason}`, failure };
    };
    const restarted = (): RestartRecord => {
      this.#observers.get(name)?.forget(part.unit);
      return { ...record, parts: record.parts.with(index, { ...part, restarted: true }) };
    };
    // It was stopped, or it starts afresh on another machine.
    if (state === undefined) return restarted();
    if (request && request.answer === undefined) return undefined;
    if (isRefused) return fail("unprepared", `was not restarted: ${error}`);
    if (result === "failed") return fail("failed", "could not be started");
    const isSettled = request === undefined || this.#now() - atMs >= SETTLE_MS;
    if (state.changedAt !== changedAt) {
      // The state between the stop and the start must not be judged.
      const isUp = state.active === "active" || state.active === "activating";
      return isUp || (isSettled && state.active !== "deactivating") ? restarted() : undefined;
    }
    const firstMs = request?.firstMs ?? this.#now();
    if (this.#now() - firstMs > record.deadlineMs) {
      return fail("timeout", `was not restarted: ${error ?? result}`);
    }
    // `leaving` means that the previous leader's request has arrived.
    if (isSettled && result === undefined && !state.leaving)
      this.#request(name, part, { revision, firstMs });
    return undefined;
  }

  /** The answer may take as long as the unit's stop, so no pass waits for it. */
  #request(name: string, part: RestartPart, request: Request): void {
    const machine = this.#machineOf(part);
    if (machine === undefined) return;
    this.#requests.set(name, request);
    this.#options.restart(part.unit, machine).then(
      (result) => {
        request.answer = { atMs: this.#now(), result };
      },
      (error: unknown) => {
        const isRefused = NodeError.is(error) && error.reason === "unprepared";
        request.answer = { atMs: this.#now(), error: messageOf(error), isRefused };
      },
    );
  }

  #machineOf({ unit, machine }: RestartPart): string | undefined {
    return machine ?? this.#options.view.schedule.get(unit)?.value.machine;
  }

  #stateOf(part: RestartPart): StateRecord | undefined {
    const { view } = this.#options;
    if (launchOf(view, part.unit) === undefined) return undefined;
    return view.states.get(part.unit)?.get(this.#machineOf(part) ?? "")?.value;
  }
}
