import { isDeepStrictEqual } from "node:util";
import { harmless } from "@flotilla/client/internal";
import { sleep } from "@flotilla/internal";
import { type Compare, type KeyValue, KvError } from "@flotilla/kv";
import type { Supervisor, UnitStatus } from "@flotilla/supervisor";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { withLimit } from "../../limited.js";
import { RetryDelay } from "../../retry-delay.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord, type StateRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import {
  type GuardedWrite,
  guardedLimits,
  nested,
  outcomes,
} from "../../state/writes/guarded-writes.js";
import { deleteOp, putOp } from "../../state/writes/registry.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import type { HealthState } from "../health/health-monitor.js";
import { unitStatus, wasStopped } from "../host/unit-status.js";
import type { MachinePresence } from "../presence/machine-presence.js";
import type { LoadFailure } from "../reconcile/load-attempts.js";
import type { LoadedUnit } from "../reconcile/unit-worker.js";
import { type Completion, endedLaunch, whyNotStarted } from "./completion.js";
import { wasNotExecuted } from "./judge-readiness.js";
import { unloadableState } from "./obstacles.js";
import type { Judgement } from "./readiness-tracker.js";

export interface StatePublisherOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly presence: MachinePresence;
  readonly supervisor: Supervisor;
  readonly machineId: string;
  /** Returns the unit's hash and launch, or undefined if it is no longer loaded. */
  readonly loadedUnit: (name: string) => LoadedUnit | undefined;
  /** Returns why a unit that is scheduled here cannot be loaded. */
  readonly loadFailureOf?: (name: string) => LoadFailure | undefined;
  /** Returns the unit's health, or undefined if it has no health checks. */
  readonly healthOf: (name: string) => HealthState | undefined;
  /** Returns a container's consecutive failed health checks, or undefined to leave them out. */
  readonly failingStreakOf?: (name: string) => number | undefined;
  /** Says what a running unit waits for until it is healthy. */
  readonly progressOf?: (name: string) => string | undefined;
  /** Returns the runtime's warnings about the unit's container. */
  readonly warningsOf?: (name: string) => readonly string[];
  /** Tells whether a unit is being taken out of ingress. */
  readonly isLeaving?: (name: string) => boolean;
  /** Tells whether the successor of a replaced unit does not listen yet. */
  readonly awaitsPorts?: (name: string) => boolean;
  /** Returns the refusals that the unit's latest replacement has caused. */
  readonly outageOf?: (name: string) => StateRecord["outage"];
  /** Whether this machine has given up on the unit. */
  readonly gaveUp: (status: UnitStatus) => boolean;
  /** Whether the unit's container cannot be prepared on this machine. */
  readonly isUnprepared?: (status: UnitStatus) => boolean;
  /** Called for a unit that is no longer loaded. */
  readonly onUnloaded?: (name: string) => void;
  /** Whether the unit has finished here, so that its dependents can start. */
  readonly isDone: (status: UnitStatus, loaded: LoadedUnit) => boolean;
  /** Returns the machine's durable record of a launch. */
  readonly runOf?: (name: string, launch: string | undefined) => StateRecord["run"];
  /** Returns the times and the last exit of a container. */
  readonly containerOf?: (status: UnitStatus) => StateRecord["container"];
  /** Returns the verdict on the unit. */
  readonly judge: (status: UnitStatus, loaded: LoadedUnit) => Judgement;
  /** Returns the completion to write together with a final state. */
  readonly completionOf: (status: UnitStatus, loaded: LoadedUnit) => Completion | undefined;
  /** Returns a comparison that succeeds while the unit's placement matches this machine's view. */
  readonly placeOf: (name: string) => Compare;
  /** Called when new claims have been stored. */
  readonly onClaimed: () => void;
  /** While the view shows saved records, it receives the states instead of the store. */
  readonly view?: Pick<ClusterView, "isSaved" | "assume">;
  readonly log: Logger;
}

/** Maximum number of units per transaction. */
const AT_ONCE = 100;

/** Delay before a failed or refused write is retried, in milliseconds. */
const RETRY_MS = { first: 250, max: 5_000 };

/** The progress of a preparation is published at most this often, in milliseconds. */
const PROGRESS_MS = 2_000;
const PROGRESS_LENGTH_MAX = 200;
const HOOK_HINT = "the container's log has its output; a restart runs it again";

/** A pending write of a unit's state. `record` is undefined if the unit is no longer here. */
interface StateWrite extends GuardedWrite {
  readonly name: string;
  readonly record: string | undefined;
}

/**
 * Publishes the states of this machine's units under the machine's lease, so that they expire with
 * it. At most one transaction is in flight, and it batches the units that changed. Repeated changes
 * of a unit are coalesced, so the backlog is bounded by the number of units.
 *
 * The first state of an unstarted unit is written only if the unit is still scheduled here, and the
 * unit starts only after that: see {@link StatePublisher.hasClaimed}.
 */
export class StatePublisher implements AsyncDisposable {
  readonly #options: StatePublisherOptions;
  readonly #dirty = new Set<string>();
  readonly #published = new Map<string, string>();
  /** Units whose record in the store differs from the published one. */
  readonly #stale = new Set<string>();
  readonly #abort = new AbortController();
  readonly #stopListening: () => void;
  #running: Promise<void> | undefined;
  #progressTimer: NodeJS.Timeout | undefined;

  constructor(options: StatePublisherOptions) {
    this.#options = options;
    this.#stopListening = options.supervisor.onChange(({ name, ofTemplate }) => {
      // Per-connection instances matter only locally, and may appear a thousand times a second.
      if (ofTemplate === undefined) this.changed(name);
    });
    options.presence.onRegistered(() => this.#publishAll());
    this.#publishAll();
  }

  /**
   * Whether the unit's state on this machine is stored. From then on no engine places the unit
   * elsewhere until that state is deleted, so it runs only once, whatever was decided meanwhile.
   */
  hasClaimed(name: string): boolean {
    return this.#published.has(name);
  }

  /** Resolves once all known changes are published, or cannot be published. */
  async settled(): Promise<void> {
    await this.#running;
  }

  /** Reattaches the published states to another lease. Call it only after disposal. */
  async moveTo(lease: bigint): Promise<void> {
    const { store, keys, machineId } = this.#options;
    for (const [name, record] of this.#published) {
      await store.put(keys.state(name, machineId), record, { lease });
    }
  }

  /** Republishes every state, because the old ones expired with the previous lease. */
  #publishAll(): void {
    const names = [...this.#published.keys()];
    this.#published.clear();
    for (const name of names) this.changed(name);
    for (const { name, ofTemplate } of this.#options.supervisor.list()) {
      if (ofTemplate === undefined) this.changed(name);
    }
  }

  /** Corrects this machine's states if the store has others, as it does after a restore. */
  reconcile(states: ClusterView["states"]): void {
    if (this.#abort.signal.aborted) return;
    const { machineId } = this.#options;
    const names = new Set(this.#published.keys());
    for (const [name, byMachine] of states) if (byMachine.has(machineId)) names.add(name);
    for (const name of names) {
      const published = this.#published.get(name);
      const stored = states.get(name)?.get(machineId)?.value;
      if (isDeepStrictEqual(published && JSON.parse(published), stored)) continue;
      this.#stale.add(name);
      this.changed(name);
    }
  }

  /** Marks a unit's state for publishing. */
  changed(name: string): void {
    this.#dirty.add(name);
    this.#wake();
  }

  #wake(): void {
    this.#running ??= this.#work().finally(() => {
      this.#running = undefined;
      const { presence, view } = this.#options;
      const waits = this.#dirty.size > 0 && (presence.lease !== undefined || view?.isSaved);
      if (waits && !this.#abort.signal.aborted) this.#wake();
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopListening();
    this.#abort.abort();
    clearTimeout(this.#progressTimer);
    await this.#running;
  }

  async #work(): Promise<void> {
    const signal = this.#abort.signal;
    // A restarting unit passes through `failed` synchronously. Yield, to publish only the state
    // that it ends in.
    await Promise.resolve();
    const retry = new RetryDelay(RETRY_MS);
    let batchSize = AT_ONCE;
    while (this.#dirty.size > 0 && !signal.aborted) {
      const lease = this.#options.presence.lease;
      // Nothing can be written without a lease. Registering wakes this loop again.
      if (lease === undefined) return this.#showOffline();
      const { writes } = guardedLimits(txnOpsMax(this.#options.store));
      const names = [...this.#dirty].slice(0, Math.min(batchSize, writes));
      for (const name of names) this.#dirty.delete(name);
      const task = backgroundTask(this.#options.log, "publish unit states");
      try {
        const refused = await this.#publish(names, lease, signal);
        retry.reset();
        task.succeeded();
        if (refused.length === 0) continue;
        // Their records changed concurrently. The view will show that shortly.
        for (const name of refused) this.#dirty.add(name);
      } catch (error) {
        if (signal.aborted) return;
        for (const name of names) this.#dirty.add(name);
        task.failed(error);
        // An external etcd may have a low --max-request-bytes, which no API reports.
        if (KvError.is(error) && error.code === "request-too-large") {
          batchSize = Math.ceil(names.length / 2);
        }
      }
      await sleep(retry.next((this.#options.presence.ttlSeconds * 1_000) / 4), signal);
    }
  }

  /** Ingress, WaitFor= and the API read states from the view. Registering publishes all of them again. */
  #showOffline(): void {
    const { view, keys, machineId, supervisor } = this.#options;
    if (!view?.isSaved) return;
    for (const name of this.#dirty) {
      this.#dirty.delete(name);
      const status = unitStatus(supervisor, name);
      if (status?.sub === "preparing") this.#followProgress();
      view.assume(keys.state(name, machineId), this.#writeFor(name, status, 0n)?.record);
    }
  }

  /** Writes the states. Returns the units whose write lost to a concurrent change. */
  async #publish(names: readonly string[], lease: bigint, signal: AbortSignal): Promise<string[]> {
    const { store, supervisor, presence, onClaimed } = this.#options;
    const statuses = new Map(names.map((name) => [name, unitStatus(supervisor, name)]));
    if (names.some((name) => statuses.get(name)?.sub === "preparing")) this.#followProgress();
    const sent = names.flatMap((name) => this.#writeFor(name, statuses.get(name), lease) ?? []);
    if (sent.length === 0) return [];
    // Drop the claim before sending the delete, because the response may be lost.
    for (const { name, record } of sent) if (record === undefined) this.#published.delete(name);
    const result = await withLimit(signal, 5_000, (attempt) =>
      store.txn({ compare: [], success: nested(sent) }, { signal: attempt }),
    );
    const written = outcomes(sent.length, result);
    let claimed = false;
    for (const { name, record } of sent.filter((_, i) => written[i])) {
      this.#stale.delete(name);
      // If the lease was lost before the response arrived, the key expired with it.
      if (record === undefined || presence.lease !== lease) continue;
      claimed ||= !this.#published.has(name);
      this.#published.set(name, record);
    }
    if (claimed) onClaimed();
    return sent.flatMap(({ name }, i) => (written[i] ? [] : name));
  }

  /** The supervisor does not announce progress, as it is no change of state. */
  #followProgress(): void {
    this.#progressTimer ??= setTimeout(() => {
      this.#progressTimer = undefined;
      for (const { name, sub, ofTemplate } of this.#options.supervisor.list()) {
        if (sub === "preparing" && ofTemplate === undefined) this.changed(name);
      }
    }, PROGRESS_MS);
  }

  /** Builds the write for a unit, or returns undefined if the stored state is current. */
  #writeFor(name: string, status: UnitStatus | undefined, lease: bigint): StateWrite | undefined {
    const { keys, machineId, loadedUnit, healthOf, gaveUp, isDone } = this.#options;
    const { completionOf, placeOf } = this.#options;
    const key = keys.state(name, machineId);
    const loaded = loadedUnit(name);
    if (status === undefined || loaded === undefined) {
      const failure = this.#options.loadFailureOf?.(name);
      if (failure !== undefined) return this.#writeOfFailure(name, failure, lease);
      this.#options.onUnloaded?.(name);
      return { name, record: undefined, compare: [], success: [deleteOp(key)] };
    }
    const health = healthOf(name);
    const run = this.#options.runOf?.(name, loaded.launch);
    const container = this.#options.containerOf?.(status);
    const outage = this.#options.outageOf?.(name);
    const failingStreak = container && health && this.#options.failingStreakOf?.(name);
    const progress = this.#options.progressOf?.(name);
    const hookFailure = status.hookFailure?.slice(0, PROGRESS_LENGTH_MAX);
    const warnings = [...(this.#options.warningsOf?.(name) ?? [])];
    if (hookFailure) warnings.push(`${hookFailure}; hint: ${HOOK_HINT}`);
    const record = encodeRecord("state", {
      ...toRecord(status, loaded),
      ...this.#options.judge(status, loaded),
      ...(health === undefined ? {} : { health }),
      ...(failingStreak !== undefined && { failingStreak }),
      ...(this.#options.isLeaving?.(name) ? { leaving: true } : {}),
      ...(this.#options.awaitsPorts?.(name) && { awaitsPorts: true }),
      ...(gaveUp(status) ? { gaveUp: true } : {}),
      ...(this.#options.isUnprepared?.(status) ? { unprepared: true } : {}),
      ...(isDone(status, loaded) ? { done: true } : {}),
      ...(run && { run }),
      ...(container && { container }),
      ...(outage && { outage }),
      ...(progress && { progress }),
      ...(hookFailure && { hookFailure }),
      ...(warnings.length > 0 && { warnings: warnings.map(harmless) }),
    });
    const known = this.#published.get(name);
    const completion = completionOf(status, loaded);
    if (completion === undefined && known === record && !this.#stale.has(name)) return undefined;
    const isClaim = known === undefined && loaded.launch === undefined;
    return {
      name,
      record,
      compare: [...(completion?.compare ?? []), ...(isClaim ? [placeOf(name)] : [])],
      success: [putOp(key, record, lease), ...(completion?.success ?? [])],
    };
  }

  /** This state is the unit's claim too, so the first one needs the unit to be placed here. */
  #writeOfFailure(name: string, failure: LoadFailure, lease: bigint): StateWrite | undefined {
    const { keys, machineId, placeOf } = this.#options;
    const record = encodeRecord("state", unloadableState(failure));
    const known = this.#published.get(name);
    if (known === record && !this.#stale.has(name)) return undefined;
    const compare = known === undefined ? [placeOf(name)] : [];
    return { name, record, compare, success: [putOp(keys.state(name, machineId), record, lease)] };
  }
}

function toRecord(status: UnitStatus, loaded: LoadedUnit): StateRecord {
  const { load, mainPid, restarts, stateChangedAt: changedAt } = status;
  // A unit passes through `failed` and `inactive` in an automatic restart. Readers would take those as final.
  const { active, sub } = status.willRestart
    ? { active: "activating", sub: "auto-restart" }
    : status;
  const { hash, launch } = loaded;
  const ended = endedLaunch(status, loaded);
  const notStarted = whyNotStarted(status, loaded);
  const state = { load, active, sub, mainPid, restarts, changedAt };
  const start = { ...(ended && { ended }), ...(notStarted && { notStarted }) };
  const progress = sub === "preparing" ? status.statusText.slice(0, PROGRESS_LENGTH_MAX) : "";
  return {
    hash,
    launched: launch !== undefined,
    ...state,
    ...start,
    ...(ended && wasStopped(status) && { wasStopped: true }),
    ...(status.startedAt !== undefined && { startedAt: status.startedAt }),
    ...(wasNotExecuted(status) && { notExecuted: true }),
    ...(status.isSettingUp && { settingUp: true }),
    ...(progress && { progress }),
  };
}
