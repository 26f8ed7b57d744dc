import type { KnownFinding } from "@flotilla/client";
import { sleep } from "@flotilla/internal";
import type { Tie } from "@flotilla/scheduler";
import type { Logger } from "pino";
import type { ProbeResult } from "../../probe-machine.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import type { MachineRecord } from "../../state/records.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView, Versioned } from "../../state/view/cluster-view.js";
import { DELAY_MS_MAX, type FailoverDelay, failoverDelays } from "./failover-delays.js";
import { awaitsLease, stopsWhenCutOff } from "./fenced-units.js";
import { HeartbeatClock } from "./heartbeat-clock.js";

/** The options of a {@link FailoverBrake}. */
export interface FailoverBrakeOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  /** This machine's present TTL. */
  readonly ttlMs: () => number;
  readonly now: () => number;
  /** Neither of these may reject. */
  readonly probe: (machine: MachineRecord) => Promise<ProbeResult>;
  readonly countLate: () => Promise<number>;
  readonly log: Logger;
}

interface Loss {
  readonly record: MachineRecord;
  readonly at: number;
  probe: ProbeResult;
  /** Undefined until the leader has looked at this loss. */
  probedAt?: number;
  isAssessed: boolean;
  isProbing: boolean;
}

/** How long a plan waits for the first probe. A machine without power delays its failover by this. */
const FIRST_PROBE_MS = 100;
const RECHECK_MS = 1_000;
const PROBES_MAX = 64;
/** A restarted store renews all leases, and those of dead machines expire this long after one TTL. */
const STARTUP_MS = 3_000;
const REASONS = {
  answers: "has lost its lease but still answers",
  "many-silent": "went silent together with other machines",
} as const;

/** Keeps units on machines that have lost their lease, for as long as {@link failoverDelays} says. */
export class FailoverBrake {
  readonly #options: FailoverBrakeOptions;
  readonly #clock: HeartbeatClock;
  readonly #losses = new Map<string, Loss>();
  #machines = new Map<string, Versioned<MachineRecord>>();
  #version = -1;
  #start: { readonly at: number; readonly revision: number } | undefined;
  #delays: ReadonlyMap<string, FailoverDelay> = new Map();
  #late = { count: 0, at: -Infinity };

  constructor(options: FailoverBrakeOptions) {
    this.#clock = new HeartbeatClock(options.now);
    this.#options = { ...options, now: () => this.#clock.now() };
    options.view.onChange(() => this.#observe());
  }

  /** Notes that the store has answered a heartbeat of this machine. */
  beat(): void {
    this.#clock.beat(this.#options.ttlMs());
  }

  /** Returns the machines without a lease that may only be overloaded, and are expected back. */
  slowMachines(): string[] {
    return [...this.#losses.keys()].filter((machine) => this.#isAwaited(machine));
  }

  /** Returns the tie of a unit that waits for its silent machine. */
  tieOf(unit: string): Tie | undefined {
    const { view, models } = this.#options;
    const machine = view.schedule.get(unit)?.value.machine ?? "";
    if (view.machines.has(machine)) return undefined;

    // The scheduler appends ", which is down" to each reason.
    if (awaitsLease(unit, machine, view, models)) {
      return { machine, reason: `it waits for the lease of ${nameOfMachine(view, machine)}` };
    }
    const loss = this.#losses.get(machine);
    if (loss === undefined || !this.#isAwaited(machine)) return undefined;
    // Such a unit has stopped already, so waiting would only prolong its outage.
    if (stopsWhenCutOff(unit, view, models) !== false) return undefined;
    return { machine, reason: `its failover waits to rule out an overload of ${loss.record.name}` };
  }

  /** Runs on the leader before each plan. Returns in how many milliseconds it has to run again. */
  async assess(): Promise<number | undefined> {
    const { view, now } = this.#options;
    this.#forgetOld();
    const open = [...this.#losses].flatMap(([id, loss]) =>
      !view.machines.has(id) && (!loss.isAssessed || this.#delays.has(id)) ? [loss] : [],
    );
    if (open.length > 0) await this.#investigate(open);
    for (const loss of open) loss.isAssessed = true;
    this.#decide(new Set(open.map(({ record }) => record.id)));
    const ends = [...this.#delays.values()].map(({ until }) => until - now());
    return ends.length === 0 ? undefined : Math.max(0, Math.min(RECHECK_MS, ...ends));
  }

  /** Returns the machines without a lease whose host has not answered, and whose failover is not delayed. */
  silentMachines(): string[] {
    const { machines } = this.#options.view;
    return [...this.#losses].flatMap(([id, { probe, probedAt, isAssessed }]) => {
      const isSilent = isAssessed && probedAt !== undefined && probe === "silent";
      return isSilent && !machines.has(id) && !this.#delays.has(id) ? id : [];
    });
  }

  /** Names the machines whose units are being held back. */
  findings(): KnownFinding[] {
    const { view, now } = this.#options;
    return [...this.#delays].flatMap(([id, { until, cause }]): KnownFinding[] => {
      const where = this.#losses.get(id)?.record.name;
      const seconds = Math.ceil((until - now()) / 1_000);
      const holdsUnits = [...view.scheduledOn(id)].some((unit) => this.tieOf(unit));
      if (where === undefined || !holdsUnits) return [];
      const what = `${REASONS[cause]}, so its units move only in ${seconds} s`;
      const hint = "if the machines are overloaded, reduce the load or raise --machine-ttl-max";
      const causedBy = [{ codes: ["machine-down", "store-member-down"] as const, where }];
      return [{ severity: "warning", code: "failover-delayed", where, what, hint, causedBy }];
    });
  }

  #isAwaited(machine: string): boolean {
    const { view, now } = this.#options;
    const loss = this.#losses.get(machine);
    if (loss === undefined || view.machines.has(machine)) return false;
    const until = loss.isAssessed ? this.#delays.get(machine)?.until : loss.at + DELAY_MS_MAX;
    return until !== undefined && now() < until;
  }

  async #investigate(open: readonly Loss[]): Promise<void> {
    const { view, now, countLate } = this.#options;
    const hasUnits = ({ record }: Loss): boolean => view.scheduledOn(record.id).size > 0;
    const isUrgent = open.some((loss) => !loss.isAssessed && hasUnits(loss));
    const running = [...this.#losses.values()].filter(({ isProbing }) => isProbing).length;
    const probes = open
      .filter(({ isProbing, probedAt = -Infinity }) => !isProbing && now() - probedAt >= RECHECK_MS)
      .slice(0, Math.max(0, PROBES_MAX - running))
      .map((loss) => this.#probe(loss));
    const answered = new AbortController();
    void Promise.all(probes).then(() => answered.abort());
    const waiting = isUrgent && sleep(FIRST_PROBE_MS, answered.signal);
    if (isUrgent || now() - this.#late.at >= RECHECK_MS) {
      this.#late = { count: await countLate(), at: now() };
    }
    await waiting;
  }

  async #probe(loss: Loss): Promise<void> {
    loss.isProbing = true;
    loss.probe = await this.#options.probe(loss.record);
    loss.probedAt = this.#options.now();
    loss.isProbing = false;
  }

  /** A failover that has begun is not held again, so only the machines in `open` can have a delay. */
  #decide(open: ReadonlySet<string>): void {
    const { view, now, ttlMs, log } = this.#options;
    const losses = [...this.#losses].map(([machine, { record, at, probe }]) => {
      return {
        machine,
        at,
        ttlMs: this.#ttlMsOf(record),
        probe,
        hasReturned: view.machines.has(machine),
      };
    });
    const live = view.machines.size;
    const { stalledAt } = this.#clock;
    const situation = {
      now: now(),
      ttlMs: ttlMs(),
      losses,
      live,
      stalledAt,
      late: this.#late.count,
    };
    const all = open.size === 0 ? [] : [...failoverDelays(situation)];
    const delays = new Map(all.filter(([machine]) => open.has(machine)));
    for (const [machine, { cause }] of delays) {
      if (this.#delays.has(machine) || view.scheduledOn(machine).size === 0) continue;
      log.warn({ machine, reason: `it ${REASONS[cause]}` }, "delaying a machine's failover");
    }
    this.#delays = delays;
  }

  /** A record that a release up to 0.5.0 has left has no TTL. */
  #ttlMsOf({ ttlSeconds }: MachineRecord): number {
    return ttlSeconds === undefined ? this.#options.ttlMs() : ttlSeconds * 1_000;
  }

  #observe(): void {
    const { view, now } = this.#options;
    const version = view.versionOf("machine");
    if (!view.listed || version === this.#version) return;
    this.#version = version;
    this.#start ??= { at: now(), revision: view.revision };
    for (const [id, { value: record, modRevision }] of this.#machines) {
      // A shutdown and a handover are announced, and the restart grace covers a restart of the cluster.
      const isExpected = !record.schedulable || record.handedOver;
      const isStarting = now() - this.#start.at < this.#ttlMsOf(record) + STARTUP_MS;
      const isLeftOver = isStarting && modRevision <= this.#start.revision;
      if (view.machines.has(id)) continue;
      if (isExpected || isLeftOver) this.#losses.delete(id);
      else {
        const loss = { record, at: now(), isAssessed: false, isProbing: false };
        this.#losses.set(id, { ...loss, probe: "silent" });
      }
    }
    this.#machines = new Map(view.machines);
    this.#forgetOld();
  }

  #forgetOld(): void {
    const { view, now } = this.#options;
    for (const [id, { record, at }] of this.#losses) {
      // A new daemon means that the old one had really failed.
      const hasRestarted = (view.machines.get(id)?.value.bootId ?? record.bootId) !== record.bootId;
      const isRemoved = view.records.member.get(id)?.value.removed;
      if (hasRestarted || isRemoved || now() - at > DELAY_MS_MAX) this.#losses.delete(id);
    }
  }
}
