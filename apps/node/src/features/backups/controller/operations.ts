import { sleep } from "@flotilla/internal";
import type { Compare, RequestOp } from "@flotilla/kv";
import type { Report } from "../../../api/job-stream.js";
import { NodeError } from "../../../errors.js";
import { withLimit } from "../../../limited.js";
import { blockersOf, claimFence, type Resource } from "../../../state/data/claims.js";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { deleteOp, putOp, sameCreation, unchanged } from "../../../state/writes/registry.js";
import { holderOf } from "../claims.js";
import { type BackupContext, errorText, type Job } from "../context.js";
import { SETTINGS } from "../records.js";
import type { Result } from "../schedule.js";

/** Operations in one lane exclude each other. A restore never waits for a backup. */
type Lane = "write" | "restore";

/** The operation that a manager wants to begin. */
export interface Intent
  extends Pick<Records["backupOperation"], "type" | "credentials" | "machines" | "results"> {
  /** Committed with its record. */
  readonly writes?: readonly RequestOp[];
  /** A claim for its whole duration. It is refused if another operation is in the way. */
  readonly claim?: Claim;
}

/** The data that an operation works on, and how. */
export interface Claim {
  readonly operation: "backup" | "backup-stop" | "restore";
  readonly resources: readonly Resource[];
}

/** An operation in progress. Its signal aborts if its record is removed or the daemon ends. */
export interface Operation extends Job {
  readonly startedAt: number;
  readonly credentials: string;
  /** The holder of its claims. */
  readonly holder: string;
  /** Holds while it has its record. */
  readonly fence: readonly Compare[];
  /**
   * Takes or changes the claim called `name`, and entitles `machine` to the credentials. Resolves to false
   * if another operation is in the way.
   */
  claim(name: string, claim: Claim, machine: string): Promise<boolean>;
  /** Ends that claim. */
  release(name: string): Promise<void>;
  /** Writes, unless the operation has lost its record. */
  commit(writes: readonly RequestOp[]): Promise<void>;
  /** Records a success, a missing path, or the text of an error. */
  record(key: string, outcome: ResultChange): Promise<void>;
}

type ResultChange =
  { readonly last: NonNullable<Result["last"]> } | { readonly missing: true } | Failure;

/** A failed attempt. `incomplete` is the ID of a snapshot that it has left. */
export interface Failure extends Pick<Result, "lostMounts" | "unknown" | "damage"> {
  readonly error: string;
  readonly incomplete?: string;
}

/** A manager that lost its lease for less than this keeps its operation. */
const ABSENCE_MS = 30_000;
/** A write waits this long for the store, which outlasts an election. */
const STORE_MS = 60_000;
const RETRY_MS = 1_000;
const ATTEMPTS = 20;
const INCOMPLETE_MAX = 100;

/**
 * Runs operations on this manager. They do not depend on who leads: a record excludes others, and
 * fences the writes. If the manager dies, another records the failure and removes the record.
 */
export class Operations {
  readonly #context: BackupContext;
  /** The lanes in which this process has an operation. */
  readonly #running = new Set<string>();

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Runs `work` as an operation. Its failure is recorded for each result that it has not recorded. */
  async run<T>(
    intent: Intent,
    report: Report,
    work: (operation: Operation) => Promise<T>,
  ): Promise<T> {
    const { view, keys, closing, machineId } = this.#context;
    const lane: Lane = intent.type === "restore" ? "restore" : "write";
    await this.clearAbandoned(0);
    if (this.#running.has(lane)) throw this.#busy(lane);
    this.#running.add(lane);
    const lost = new AbortController();
    let stopWatching = (): void => undefined;
    try {
      const startedAt = Date.now();
      const revision = await this.#begin(lane, intent, startedAt);
      stopWatching = view.onChange(() => {
        if (view.records.backupOperation.get(lane)?.createRevision === revision) return;
        lost.abort(new NodeError("failed", `the ${intent.type} was cancelled`));
      });
      const unrecorded = new Set(intent.results);
      const commit: Operation["commit"] = (writes) => this.#commit(lane, revision, writes);
      const record: Operation["record"] = async (key, outcome) => {
        await commit([this.#resultOp(key, outcome)]);
        unrecorded.delete(key);
      };
      const signal = AbortSignal.any([closing, lost.signal]);
      // A client that reads slowly must not hold up the work.
      const unblocked: Report = async (event) => void report(event);
      const { credentials } = intent;
      try {
        return await work({
          signal,
          report: unblocked,
          startedAt,
          credentials,
          holder: holderOf({ type: intent.type, machine: machineId, startedAt }),
          fence: [sameCreation(keys.of("backupOperation", lane), revision)],
          commit,
          record,
          ...this.#claimsOf(lane, revision, signal),
        });
      } catch (error) {
        signal.throwIfAborted();
        for (const key of [...unrecorded]) await record(key, { error: errorText(error) });
        throw error;
      } finally {
        lost.abort();
        if (!closing.aborted)
          await commit([deleteOp(keys.of("backupOperation", lane))]).catch(() => undefined);
      }
    } finally {
      stopWatching();
      this.#running.delete(lane);
    }
  }

  /** Records the failure of each operation whose manager has restarted, or been down for `absenceMs`. */
  async clearAbandoned(absenceMs: number = ABSENCE_MS): Promise<void> {
    const { view, keys, machineId } = this.#context;
    for (const [lane, { value, createRevision }] of [...view.records.backupOperation]) {
      const isAbandoned =
        value.machine === machineId ? !this.#running.has(lane) : hasStopped(view, value, absenceMs);
      if (!isAbandoned) continue;
      const name = nameOfMachine(view, value.machine);
      const error = `the ${value.type} was interrupted, because flotillad on ${name} stopped`;
      for (const key of value.results) {
        if ((view.records.backupResult.get(key)?.modRevision ?? 0) > createRevision) continue;
        await this.#commit(lane, createRevision, [this.#resultOp(key, { error })]);
      }
      await this.#commit(lane, createRevision, [deleteOp(keys.of("backupOperation", lane))]);
    }
  }

  async #begin(lane: Lane, given: Intent, startedAt: number): Promise<number> {
    const { view, store, keys, machineId } = this.#context;
    const { writes = [], claim, ...intent } = given;
    const key = keys.of("backupOperation", lane);
    const bootId = view.machines.get(machineId)?.value.bootId ?? "";
    const record = {
      ...intent,
      machine: machineId,
      bootId,
      startedAt,
      ...(claim && { claims: [stored(claim)] }),
    };
    const settingsRevision = (): number =>
      view.records.backupSettings.get(SETTINGS)?.modRevision ?? 0;
    const settings = settingsRevision();
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      if (view.records.backupOperation.has(lane) || settingsRevision() !== settings) break;
      const [blocker] = claim ? blockersOf(view, { ...claim, holder: holderOf(record) }) : [];
      if (blocker !== undefined) {
        const message = `cannot ${intent.type} the data: it is in use by ${blocker.what}`;
        throw new NodeError("volume-conflict", message, { hint: blocker.hint });
      }
      const fences = claim ? [claimFence(this.#context)] : [];
      const { succeeded, revision } = await store.txn({
        compare: [
          unchanged(key, 0),
          unchanged(keys.of("backupSettings", SETTINGS), settings),
          ...fences.map(({ compare }) => compare),
        ],
        success: [
          putOp(key, encodeRecord("backupOperation", record)),
          ...writes,
          ...fences.map(({ write }) => write),
        ],
      });
      await view.reaches(revision);
      if (succeeded) return revision;
    }
    throw this.#busy(lane);
  }

  /** All claims are in one record, so they change one at a time. */
  #claimsOf(
    lane: Lane,
    revision: number,
    signal: AbortSignal,
  ): Pick<Operation, "claim" | "release"> {
    const { view, store, keys } = this.#context;
    const key = keys.of("backupOperation", lane);
    const held = new Map<string, Claim>();
    let turn: Promise<unknown> = Promise.resolve();
    const change = async (
      name: string,
      limit: AbortSignal,
      claim?: Claim,
      machine?: string,
    ): Promise<boolean> => {
      for (;;) {
        limit.throwIfAborted();
        const known = view.records.backupOperation.get(lane);
        if (known?.createRevision !== revision)
          throw new NodeError("failed", "the operation was cancelled");
        if (claim && blockersOf(view, { ...claim, holder: holderOf(known.value) }).length > 0)
          return false;
        const others = [...held].flatMap(([other, one]) => (other === name ? [] : one));
        const record = {
          ...known.value,
          claims: [...others, ...(claim ? [claim] : [])].map(stored),
          machines: [...new Set([...known.value.machines, ...(machine ? [machine] : [])])],
        };
        const fence = claimFence(this.#context);
        const compare = [unchanged(key, known.modRevision), fence.compare];
        const success = [putOp(key, encodeRecord("backupOperation", record)), fence.write];
        const result = await store
          .txn({ compare, success }, { signal: limit })
          .catch(() => undefined);
        await (result ? view.reaches(result.revision, limit) : sleep(RETRY_MS, limit));
        if (!result?.succeeded) continue;
        if (claim) held.set(name, claim);
        else held.delete(name);
        return true;
      }
    };
    const inTurn = (name: string, claim?: Claim, machine?: string): Promise<boolean> => {
      const changed = turn.then(() =>
        withLimit(signal, STORE_MS, (limit) => change(name, limit, claim, machine)),
      );
      turn = changed.catch(() => undefined);
      return changed;
    };
    return { claim: inTurn, release: async (name) => void (await inTurn(name)) };
  }

  #busy(lane: Lane): NodeError {
    const { type = "backup" } = this.#context.view.records.backupOperation.get(lane)?.value ?? {};
    return new NodeError("volume-conflict", `another operation is in progress: ${type}`, {
      hint: "wait until flotilla backup status no longer shows it",
    });
  }

  /** The writes are idempotent, so an uncertain one is repeated. */
  #commit(lane: string, revision: number, success: readonly RequestOp[]): Promise<void> {
    const { view, store, keys, closing } = this.#context;
    const compare = [sameCreation(keys.of("backupOperation", lane), revision)];
    return withLimit(closing, STORE_MS, async (signal) => {
      for (;;) {
        const result = await store.txn({ compare, success }, { signal }).catch(() => undefined);
        if (result?.succeeded) return view.reaches(result.revision, signal);
        if (result !== undefined) throw new NodeError("failed", "the operation was cancelled");
        await sleep(RETRY_MS, signal);
        signal.throwIfAborted();
      }
    });
  }

  #resultOp(key: string, outcome: ResultChange): RequestOp {
    const { view, keys } = this.#context;
    const before = view.records.backupResult.get(key)?.value ?? { attemptedAt: 0, failures: 0 };
    const { error: _error, missing: _missing, ...known }: Result = before;
    const next: Result = { ...known, attemptedAt: Date.now(), failures: 0 };
    delete next.lostMounts;
    delete next.unknown;
    if ("last" in outcome) {
      next.last = outcome.last;
      delete next.damage;
    } else if ("missing" in outcome) next.missing = true;
    else {
      const { incomplete, ...failure } = outcome;
      Object.assign(next, failure, { failures: known.failures + 1 });
      const all = [...(next.incomplete ?? []), ...(incomplete ? [incomplete] : [])];
      if (all.length > 0) next.incomplete = all.slice(-INCOMPLETE_MAX);
    }
    return putOp(keys.of("backupResult", key), encodeRecord("backupResult", next));
  }
}

/** Tells whether a manager's process has been replaced, or its machine has been down for `absenceMs`. */
export function hasStopped(
  view: BackupContext["view"],
  { machine, bootId }: { readonly machine: string; readonly bootId: string },
  absenceMs: number = ABSENCE_MS,
): boolean {
  const live = view.machines.get(machine)?.value;
  if (live !== undefined) return live.bootId !== bootId;
  return Date.now() - (view.records.roster.get(machine)?.value.downSince ?? 0) >= absenceMs;
}

function stored({ operation, resources }: Claim): { type: string; resources: string[] } {
  return { type: operation, resources: [...resources] };
}
