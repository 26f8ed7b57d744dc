import type { KeyValue } from "@flotilla/kv";
import { isStoppedForData } from "../../state/ordering/move-order.js";
import { encodeRecord } from "../../state/records.js";
import {
  allReplacements,
  type Replacement,
  successorOf,
} from "../../state/rollouts/replacements.js";
import {
  isRequested,
  mayGoElsewhere,
  preparesItself,
  type Successor,
} from "../../state/rollouts/successors.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { type GuardedWrite, nested, transactions } from "../../state/writes/guarded-writes.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";
import { ExtraInstances, type ExtraInstancesOptions } from "./extra-instances.js";
import { type Answer, type FetchImages, ImageFetches } from "./image-fetches.js";
import { isOver } from "./next-step.js";
import {
  beginning,
  nameOf,
  outranks,
  type SuccessorRequest,
  servingMachinesOf,
  storedFor,
} from "./requests.js";
import { Stopwatch } from "./stopwatch.js";
import type { Successors } from "./successors.js";

/** The dependencies of {@link ReplacementController}. */
export interface ReplacementControllerOptions extends ExtraInstancesOptions {
  readonly store: KeyValue;
  readonly successors: Pick<Successors, "takeRequests">;
  readonly fetchImages?: FetchImages | undefined;
  /** A monotonic clock in milliseconds; the process's by default. */
  readonly now?: () => number;
}

/** A machine applies the limit itself, and says what it waited for. This is the time for its answer. */
const ANSWER_MS = 5_000;
/** How long the record of a move outlasts its last request, which pauses while a plan is pending. */
const MOVE_KEPT_MS = 5_000;
/** How long the machines that have refused a move are avoided, before they are asked again. */
const REFUSAL_KEPT_MS = 30_000;
/** The interval of passes while the leader fetches for a machine, and while it times a switch. */
const POLL_MS = { fetch: 100, switch: 250 };

/**
 * Takes every replacement through its phases: it stores the operations' requests, bounds the wait for
 * their answers, runs the extra instances, and deletes the records. A new leader restarts the clocks.
 */
export class ReplacementController implements Controller {
  readonly #options: ReplacementControllerOptions;
  /** Clients wait for switches, so those are polled. The engine's own interval is enough for preparations. */
  readonly #switches: Stopwatch;
  readonly #preparations: Stopwatch;
  readonly #fetches: ImageFetches;
  readonly #extras: ExtraInstances;

  constructor(options: ReplacementControllerOptions) {
    this.#options = options;
    const { now = () => performance.now() } = options;
    this.#switches = new Stopwatch(now);
    this.#preparations = new Stopwatch(now);
    this.#fetches = new ImageFetches(options.fetchImages);
    this.#extras = new ExtraInstances(options, this.#switches);
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, successors } = this.#options;
    for (const stopwatch of [this.#switches, this.#preparations]) {
      stopwatch.beginPass(leadership);
    }

    const requests = successors.takeRequests();
    const writes = this.#dropEndedRequests();
    for (const replacement of allReplacements(view)) {
      const request = requests.get(replacement.name);
      const isAsked = request !== undefined && storedFor(view, request) !== undefined;
      const write = this.#advance(replacement, isAsked);
      if (write !== undefined) writes.set(replacement.name, write);
    }
    this.#fetches.abortUnasked();
    for (const [name, request] of requests) {
      const write = this.#begin(request);
      if (write !== undefined) writes.set(name, write);
    }

    await this.#write([...writes.values()], leadership);
    await this.#write(this.#extras.writes(), leadership);
    if (this.#fetches.isBusy) return POLL_MS.fetch;
    return this.#switches.isRunning ? POLL_MS.switch : undefined;
  }

  /** Returns the deletions of the requests whose replacements are gone, by name. */
  #dropEndedRequests(): Map<string, GuardedWrite> {
    const { keys, view } = this.#options;
    const writes = new Map<string, GuardedWrite>();
    for (const [name, { modRevision }] of view.records.replacementRequest) {
      if (view.records.replacement.has(name)) continue;
      const key = keys.of("replacementRequest", name);
      writes.set(name, { compare: [unchanged(key, modRevision)], success: [deleteOp(key)] });
    }
    return writes;
  }

  /** Stores a request, unless another manager is waiting for a more urgent replacement of the run. */
  #begin(request: SuccessorRequest): GuardedWrite | undefined {
    const { view } = this.#options;
    const { cause } = view.records.replacement.get(nameOf(request))?.value ?? {};
    const yields = cause === "replace" && outranks(cause, request.cause);
    return yields || storedFor(view, request) ? undefined : beginning(request, this.#options);
  }

  #advance(replacement: Replacement, isAsked: boolean): GuardedWrite | undefined {
    const { keys, view } = this.#options;
    const { name, record, revision } = replacement;
    const key = keys.of("replacement", name);
    const compare = [unchanged(key, revision)];
    const deletion = { compare, success: [deleteOp(key)] };
    const { phase, next } = record;
    if (phase === "switching" || next === undefined) {
      return this.#hasSwitched(replacement) ? deletion : undefined;
    }
    if (!isRequested(view, replacement)) return deletion;

    const isOverdue = this.#preparations.see(`${name} ${revision}`) > next.limitMs + ANSWER_MS;
    const isInUse = isAsked || (!isOverdue && this.#isInUse(replacement, next));
    if (!isInUse && this.#hasExpired(replacement, next)) return deletion;

    if (phase !== "preparing") return undefined;
    const answer = isOverdue ? silence(next) : this.#answerFor(replacement, next);
    if (answer === undefined) return undefined;
    const answered = encodeRecord("replacement", { ...record, ...answer });
    return { compare, success: [putOp(key, answered)] };
  }

  /** Tells whether a preparation is needed, although no controller has asked for it. */
  #isInUse({ unit, machine, record }: Replacement, next: Successor): boolean {
    const { view } = this.#options;
    const file = view.units.get(unit)?.value;
    const hasFile = file?.hash === next.file.hash;
    // Any manager may wait for it, and then writes the file or deletes the record.
    if (record.cause === "replace" && !hasFile) return file !== undefined;

    // Any manager may wait for it, and deletes it unless the unit moves.
    const target = view.schedule.get(unit)?.value.machine;
    if (record.cause === "rebalance" && target === machine) return true;

    // The operation has acted, and the old run's machine is about to switch.
    const state = view.states.get(unit)?.get(machine)?.value;
    if (!hasFile || state === undefined || record.phase === "refused") return false;
    return next.machine === machine ? state.hash !== next.file.hash : target === undefined;
  }

  /** Times a preparation that is no longer needed, and tells whether to delete it. */
  #hasExpired(replacement: Replacement, next: Successor): boolean {
    const { name, revision } = replacement;
    const unusedMs = this.#preparations.see(`${name} ${revision} unused`);
    return unusedMs >= keptMs(replacement, next, this.#options.view);
  }

  /** Fetches the images for a machine that cannot prepare, and returns the result once there is one. */
  #answerFor({ name, revision }: Replacement, next: Successor): Answer | undefined {
    const { view } = this.#options;
    if (!view.machines.has(next.machine) || preparesItself(view, next.machine)) return undefined;
    return this.#fetches.answerFor(`${name} ${revision}`, next);
  }

  #hasSwitched(replacement: Replacement): boolean {
    const { view, models, log } = this.#options;
    const { name, unit, machine, record, revision } = replacement;
    // A copy may take hours, so the clock starts when the unit can be placed again.
    if (isStoppedForData(unit, view, models)) return false;

    const isOldRun = view.states.get(unit)?.get(machine)?.value.startedAt === record.startedAt;
    const serves = isOldRun && servingMachinesOf(unit, this.#options).includes(machine);
    const condition = successorOf(view, replacement);
    const stays = serves && condition === "starting" && !record.awaitsExtra;
    const forMs = this.#switches.see(`${name} ${revision} ${condition} ${stays}`);
    if (!isOver({ condition, forMs }, stays)) return false;

    log.info({ unit, cause: record.cause, successor: condition }, "replacement ended");
    return true;
  }

  async #write(writes: readonly GuardedWrite[], leadership: number): Promise<void> {
    if (writes.length === 0) return;
    for (const part of transactions(writes, undefined, txnOpsMax(this.#options.store))) {
      await commit(this.#options, leadership, { success: nested(part) });
    }
  }
}

/** Returns how long a preparation is kept after it was last needed. */
function keptMs(
  { unit, machine, record }: Replacement,
  next: Successor,
  view: ClusterView,
): number {
  if (record.phase !== "refused") return next.machine === machine ? 0 : MOVE_KEPT_MS;
  const hasStayed = view.schedule.get(unit)?.value.machine === machine;
  return hasStayed && mayGoElsewhere(record) ? REFUSAL_KEPT_MS : 0;
}

function silence({ limitMs }: Successor): Answer {
  const message = `the machine has not answered within ${Math.round(limitMs / 1_000)} s`;
  return { phase: "refused", problem: { cause: "unprepared", message } };
}
