import { messageOf } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord, type Records } from "../../state/records.js";
import {
  allSuccessors,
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
import { recordOf, storedFor } from "./requests.js";
import type { Successors } from "./successors.js";

/** Has a machine fetch the images of a unit file. That is all that one without the capability `successors` can do. */
export type FetchImages = (machine: string, content: string, signal: AbortSignal) => Promise<void>;

/** The dependencies of {@link SuccessorController}. */
export interface SuccessorControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly successors: Successors;
  readonly fetchImages?: FetchImages | undefined;
  readonly log: Logger;
  /** A monotonic clock in milliseconds; the process's by default. */
  readonly now?: () => number;
}

/** What this leader knows of one revision of a record. A new leader restarts the clocks. */
interface Watch {
  readonly revision: number;
  readonly sinceMs: number;
  wantedAtMs: number;
  /** Present while the leader fetches the images for the machine. */
  fetching?: AbortController;
  /** The result of that. */
  answer?: Answer;
}

type Answer = Pick<Records["successor"], "phase" | "problem">;

/** A machine applies the limit itself, and says what it waited for. This is the time for its answer. */
const ANSWER_MS = 5_000;
/** How long the record of a move outlasts its last request, which pauses while a plan is pending. */
const MOVE_KEPT_MS = 5_000;
/** How long a machine that has refused a move is avoided, before it is asked again. */
const REFUSAL_KEPT_MS = 30_000;
/** The interval of passes while the leader fetches for a machine. */
const FETCH_CHECK_MS = 100;

/** Stores the requests for successors, bounds the wait for their answers, and deletes them afterwards. */
export class SuccessorController implements Controller {
  readonly #options: SuccessorControllerOptions;
  readonly #watches = new Map<string, Watch>();
  #leadership: number | undefined;

  constructor(options: SuccessorControllerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<number | undefined> {
    const { store, keys, view, successors, now = () => performance.now() } = this.#options;
    const requests = successors.takeRequests();
    this.#forgetOutdated(leadership);

    const writes: GuardedWrite[] = [];
    const written = new Set<string>();
    for (const [name, request] of requests) {
      if (storedFor(view, request) !== undefined) continue;
      const put = putOp(keys.of("successor", name), encodeRecord("successor", recordOf(request)));
      writes.push({ compare: [], success: [put] });
      written.add(name);
    }
    for (const successor of allSuccessors(view)) {
      if (written.has(successor.name)) continue;
      const write = this.#advance(successor, requests.has(successor.name), now());
      if (write !== undefined) writes.push(write);
    }

    for (const part of transactions(writes, undefined, txnOpsMax(store))) {
      await commit(this.#options, leadership, { success: nested(part) });
    }
    return [...this.#watches.values()].some(({ fetching }) => fetching)
      ? FETCH_CHECK_MS
      : undefined;
  }

  /** Returns the write that deletes a record, or that answers in the place of its machine. */
  #advance(successor: Successor, isAsked: boolean, nowMs: number): GuardedWrite | undefined {
    const { keys, log } = this.#options;
    const { name, unit, machine, record, revision } = successor;
    const key = keys.of("successor", name);
    const compare = [unchanged(key, revision)];
    const watch = this.#watches.getOrInsertComputed(name, () => {
      const reason = record.problem?.message;
      if (reason !== undefined) log.warn({ unit, machine, reason }, "cannot prepare a successor");
      return { revision, sinceMs: nowMs, wantedAtMs: nowMs };
    });
    const isOverdue = nowMs - watch.sinceMs > record.limitMs + ANSWER_MS;

    if (isAsked || this.#isInUse(successor, isOverdue)) watch.wantedAtMs = nowMs;
    else if (nowMs - watch.wantedAtMs >= keptMs(successor, this.#options.view)) {
      return { compare, success: [deleteOp(key)] };
    }

    if (record.phase !== "preparing") return undefined;
    const answer = isOverdue ? silence(record) : this.#fetchFor(successor, watch);
    if (answer === undefined) return undefined;
    return { compare, success: [putOp(key, encodeRecord("successor", { ...record, ...answer }))] };
  }

  /** Tells whether a record is needed, although no controller has asked for it. */
  #isInUse({ unit, machine, record }: Successor, isOverdue: boolean): boolean {
    const { view } = this.#options;
    const file = view.units.get(unit)?.value;
    const hasFile = file?.hash === record.file.hash;
    // Any manager may wait for it, and then writes the file or deletes the record.
    if (record.cause === "replace" && !hasFile) return file !== undefined && !isOverdue;

    const target = view.schedule.get(unit)?.value.machine;
    // Any manager may wait for it, and deletes it unless the unit moves.
    if (target !== undefined)
      return record.cause === "rebalance" && target === record.from && !isOverdue;

    // The scheduler reads it once the old run has stopped.
    const isStopping = view.states.get(unit)?.has(record.from) === true;
    return isStopping && hasFile && record.from !== machine && !isOverdue;
  }

  /** Fetches the images for a machine that cannot prepare, and returns the result once there is one. */
  #fetchFor({ machine, record }: Successor, watch: Watch): Answer | undefined {
    const { view, fetchImages } = this.#options;
    if (watch.fetching !== undefined) return watch.answer;
    if (!view.machines.has(machine) || preparesItself(view, machine)) return undefined;
    if (fetchImages === undefined) return { phase: "ready" };

    watch.fetching = new AbortController();
    fetchImages(machine, record.file.content, watch.fetching.signal).then(
      () => {
        watch.answer = { phase: "ready" };
      },
      (error: unknown) => {
        watch.answer = { phase: "refused", problem: { cause: "image", message: messageOf(error) } };
      },
    );
    return undefined;
  }

  #forgetOutdated(leadership: number): void {
    const { view } = this.#options;
    for (const [name, { revision, fetching }] of this.#watches) {
      const isCurrent = view.records.successor.get(name)?.modRevision === revision;
      if (isCurrent && leadership === this.#leadership) continue;
      fetching?.abort();
      this.#watches.delete(name);
    }
    this.#leadership = leadership;
  }
}

/** Returns how long a record is kept after it was last needed. */
function keptMs({ unit, machine, record }: Successor, view: ClusterView): number {
  if (record.phase !== "refused") return record.from === machine ? 0 : MOVE_KEPT_MS;
  // A unit that has stopped anyway takes any machine.
  const hasStayed = view.schedule.get(unit)?.value.machine === record.from;
  return hasStayed && mayGoElsewhere(record) ? REFUSAL_KEPT_MS : 0;
}

function silence({ limitMs }: Records["successor"]): Answer {
  const message = `the machine has not answered within ${Math.round(limitMs / 1_000)} s`;
  return { phase: "refused", problem: { cause: "unprepared", message } };
}
