import { abortable, hasCapability } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { limited } from "../../limited.js";
import { PassLoop } from "../../pass-loop.js";
import type { HostProbe } from "../../probe-host.js";
import type { RegistryKeys } from "../../state/keys.js";
import { clusterSize } from "../../state/membership/cluster-size.js";
import type { MachineRecord } from "../../state/records.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView, Versioned } from "../../state/view/cluster-view.js";
import { heartbeatMsMax } from "../../store/lease-ttl.js";
import { manySilent } from "./failover-delays.js";
import { type LeasedMachine, markDown } from "./mark-down.js";

/** The options of a {@link FailureDetector}. */
export interface FailureDetectorOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly machineId: string;
  /** Returns the time since a lease's last renewal, or undefined unless this machine leads the store. */
  readonly leaseSilentMs: (lease: bigint) => number | undefined;
  /** Probes a host from this machine. Must not reject. */
  readonly probe: (api: string, timeoutMs: number) => Promise<HostProbe>;
  /** Has `witness` probe a machine's host for {@link CONFIRMATION_MS}. Must not reject. */
  readonly probeThrough: (
    witness: string,
    machine: string,
    signal: AbortSignal,
  ) => Promise<HostProbe>;
  readonly log: Logger;
}

/** A machine whose lease is longer than its configured TTL. */
interface Watched extends LeasedMachine {
  /** Its host has answered since it registered, so no firewall explains a silence. */
  readonly hasAnswered: boolean;
  /** Its present silence is left to its lease, without further probes. */
  isExcused: boolean;
}

const CHECK_MS = 500;
/** A heartbeat is overdue this long after it was due. */
const LATE_MS = 250;
/** Most late machines answer this probe, and then cost no other machine any work. */
const FIRST_PROBE_MS = 500;
/** The duration of the probes that confirm a silence. It includes one retransmission of each. */
export const CONFIRMATION_MS = 1_500;
/** Timers may fire a little early. */
const PROBING_MS = FIRST_PROBE_MS + CONFIRMATION_MS - 10;
const WITNESSES_MAX = 2;
const PROBES_MAX = 64;
const STORE_MS = 5_000;

/**
 * Marks a machine as down before its long lease expires, if its heartbeat is overdue and its kernel answers
 * neither this machine nor the witnesses. It runs on every manager, and acts on the one that leads the
 * store, which knows each heartbeat's time without asking.
 */
export class FailureDetector implements AsyncDisposable {
  readonly #options: FailureDetectorOptions;
  readonly #watched = new Map<string, Watched>();
  readonly #abort = new AbortController();
  readonly #loop: PassLoop;
  /** The version of the machine records that {@link #watched} reflects. */
  #version = -1;
  #clusterSize = 0;

  constructor(options: FailureDetectorOptions) {
    this.#options = options;
    this.#loop = new PassLoop({
      task: "look for dead machines",
      pass: () => this.#passUnlessStopped(),
      intervalMs: CHECK_MS,
      log: options.log,
      rest: { when: () => this.#watched.size === 0, until: [options.view] },
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abort.abort();
    await this.#loop[Symbol.asyncDispose]();
  }

  async #passUnlessStopped(): Promise<void> {
    const { signal } = this.#abort;
    try {
      await abortable(this.#pass(), signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  async #pass(): Promise<void> {
    if (!this.#options.view.connected) return;
    await this.#follow();

    const suspects = await this.#findSilent([]);
    const verdicts = await Promise.all(suspects.map((machine) => this.#confirm(machine)));
    const dead = suspects.filter((_, index) => verdicts[index]);
    if (dead.length === 0) return;

    // Heartbeats are due at different times, so a common failure may show only now.
    const stillSilent = await this.#findSilent(dead);
    for (const machine of dead) {
      if (stillSilent.includes(machine)) await this.#markDown(machine);
    }
  }

  /**
   * Probes the overdue machines other than `known`, and returns the silent ones together with those. If
   * there are many, the network is the more probable cause, so it leaves all to their leases.
   */
  async #findSilent(known: readonly Watched[]): Promise<Watched[]> {
    const { view, probe } = this.#options;
    const overdue: Watched[] = [];
    for (const machine of this.#watched.values()) {
      if (!this.#isOverdue(machine)) machine.isExcused = false;
      else if (machine.hasAnswered && !machine.isExcused) overdue.push(machine);
    }
    if (overdue.length === 0 || !this.#allLeadersWait()) return [];

    // One answer settles it, because the backlog of a stalled daemon may fill up and drop later probes.
    const unprobed = overdue.filter((machine) => !known.includes(machine)).slice(0, PROBES_MAX);
    await Promise.all(
      unprobed.map(async (machine) => {
        machine.isExcused = (await probe(machine.value.api, FIRST_PROBE_MS)) !== "silent";
      }),
    );

    const silent = [...known, ...unprobed].filter(({ isExcused }) => !isExcused);
    if (silent.length < Math.min(manySilent(view.machines.size), PROBES_MAX)) return silent;
    for (const machine of overdue) machine.isExcused = true;
    return [];
  }

  /** Brings {@link #watched} up to date with the machines' records. */
  async #follow(): Promise<void> {
    const { view, machineId } = this.#options;
    const version = view.versionOf("machine", "member");
    if (version === this.#version) return;
    this.#clusterSize = clusterSize(view);

    for (const id of this.#watched.keys()) {
      if (!mayFailEarly(view.machines.get(id)?.value)) this.#watched.delete(id);
    }
    const changed = [...view.machines].filter(([id, { value, modRevision }]) => {
      const isCurrent = this.#watched.get(id)?.modRevision === modRevision;
      return id !== machineId && mayFailEarly(value) && !isCurrent;
    });
    await Promise.all(changed.slice(0, PROBES_MAX).map(([, record]) => this.#watch(record)));
    if (changed.length <= PROBES_MAX) this.#version = version;
  }

  /** Reads a record's lease, and probes the host unless it has answered since it registered. */
  async #watch(record: Versioned<MachineRecord>): Promise<void> {
    const { store, keys, probe, log } = this.#options;
    const { id, api } = record.value;
    const known = this.#watched.get(id);
    const isSame = known?.createRevision === record.createRevision && known.value.api === api;
    const hasAnswered =
      (isSame && known.hasAnswered) || (await probe(api, CONFIRMATION_MS)) === "up";

    // If the record has changed again, the view brings it next, and no write on this revision succeeds.
    const signal = limited(this.#abort.signal, STORE_MS);
    const { kvs } = await store.range(keys.machine(id), { serializable: true, signal });
    const lease = kvs[0]?.lease ?? 0n;
    this.#watched.set(id, { ...record, lease, hasAnswered, isExcused: false });
    log.debug({ machine: id, hasAnswered }, "watching a machine with a long lease");
  }

  #isOverdue(machine: Watched): boolean {
    return (this.#options.leaseSilentMs(machine.lease) ?? 0) > this.#overdueMs(machine);
  }

  /** The probes take the rest of the configured TTL, before which no machine counts as down. */
  #overdueMs({ value: { minTtlSeconds = 0 } }: Watched): number {
    const dueMs = heartbeatMsMax(minTtlSeconds, this.#clusterSize);
    return Math.max(dueMs + LATE_MS, minTtlSeconds * 1_000 - PROBING_MS);
  }

  /** An engine of an earlier release would take a missing record for an expired lease. */
  #allLeadersWait(): boolean {
    const machines = this.#options.view.machines.values();
    return machines.every(({ value }) => value.worker || hasCapability(value, "host-probes"));
  }

  /** Tells whether this machine and all witnesses find a host silent. An unclear result is retried. */
  async #confirm(machine: Watched): Promise<boolean> {
    const { probe, probeThrough } = this.#options;
    const { id, api } = machine.value;
    const witnesses = this.#witnessesOf(id);
    if (witnesses.length === 0) return false;

    const results = await Promise.all([
      probe(api, CONFIRMATION_MS),
      ...witnesses.map((witness) => probeThrough(witness.id, id, this.#abort.signal)),
    ]);
    machine.isExcused = results.includes("up");
    return results.every((result) => result === "silent");
  }

  /** Does nothing if a heartbeat has arrived during the probes. */
  async #markDown(machine: Watched): Promise<void> {
    const { leaseSilentMs, log } = this.#options;
    const silentMs = Math.round(leaseSilentMs(machine.lease) ?? 0);
    if (silentMs < this.#overdueMs(machine) + PROBING_MS) return;
    if (!(await markDown(this.#options, machine, limited(this.#abort.signal, STORE_MS)))) return;

    const { id, name } = machine.value;
    log.warn({ machine: id, name, silentMs }, "marked a machine as down: it answers no probe");
  }

  /** Chooses the other machines that probe a suspect. Managers come first, because they know all machines. */
  #witnessesOf(suspect: string): MachineRecord[] {
    const { view, machineId } = this.#options;
    const isFit = (record: MachineRecord): boolean => {
      const watched = this.#watched.get(record.id);
      const isUp = !record.handedOver && !(watched && this.#isOverdue(watched));
      return isUp && !record.distant && hasCapability(record, "host-probes");
    };
    return [...view.machines.values()]
      .map(({ value }) => value)
      .filter((record) => record.id !== suspect && record.id !== machineId && isFit(record))
      .sort((a, b) => Number(a.worker ?? false) - Number(b.worker ?? false))
      .slice(0, WITNESSES_MAX);
  }
}

/**
 * Tells whether probes may replace a machine's lease. The line to a distant machine is expected to
 * fail at times, and a handover or a shutdown is announced.
 */
function mayFailEarly(record: MachineRecord | undefined): boolean {
  if (record === undefined || record.distant || record.handedOver || !record.schedulable)
    return false;
  const { ttlSeconds = 0, minTtlSeconds = Infinity } = record;
  return ttlSeconds > minTtlSeconds;
}
