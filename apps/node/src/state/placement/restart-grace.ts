import type { Tie } from "@flotilla/scheduler";
import type { MachineRecord } from "../records.js";
import type { ClusterView, Versioned } from "../view/cluster-view.js";

/** The settings of a {@link RestartGrace}, in milliseconds. */
export interface RestartGraceOptions {
  readonly graceMs: number;
  /** The machines' shortest TTL. */
  readonly ttlMs: number;
  readonly now: () => number;
}

/** Each election renews all leases, and a cluster that is booting may have several. */
const EXPIRY_SLACK_MS = 30_000;

/** A unit without data waits only for machines that boot at about the same time. */
const STATELESS_MS = 15_000;

/**
 * Keeps units on their machines for a while after the whole cluster has restarted, because machines
 * boot at different speeds. It does not delay an ordinary failover: a machine gets no grace if it was
 * seen alive since this daemon started, or if another daemon has been running since it was.
 *
 * A restarted store renews all leases, so the records of dead machines remain for a while. A machine
 * therefore counts as seen only if it answers, registers again or keeps its record for much longer.
 */
export class RestartGrace {
  readonly #view: ClusterView;
  readonly #options: RestartGraceOptions;
  #start: { readonly at: number; readonly revision: number } | undefined;
  /** Each machine's record in the first listing. */
  readonly #listed = new Map<string, Versioned<MachineRecord>>();
  readonly #seenAlive = new Set<string>();

  constructor(view: ClusterView, options: RestartGraceOptions) {
    this.#view = view;
    this.#options = options;
    const stop = view.onChange(() => {
      this.#observe();
      if (this.#ageMs() >= options.graceMs) stop();
    });
  }

  /** Returns the tie of a unit whose machine is absent and may still be booting. */
  tieOf(unit: string, isStateless?: (unit: string) => boolean): Tie | undefined {
    const { schedule, machines, records } = this.#view;
    const placed = schedule.get(unit);
    if (placed === undefined || this.#start === undefined) return undefined;
    const { machine } = placed.value;
    if (machines.has(machine) || this.#seenAlive.has(machine)) return undefined;
    if (records.member.get(machine)?.value.removed) return undefined;
    if (this.#ageMs() >= this.#options.graceMs) return undefined;
    if (placed.modRevision > this.#start.revision) return undefined;
    const lastSeen = Math.max(placed.modRevision, this.#listed.get(machine)?.modRevision ?? 0);
    const isWitness = (id: string): boolean => this.#runningSince(id) < lastSeen;
    if ([...this.#seenAlive].some(isWitness)) return undefined;
    const graceMs = Math.min(this.#options.graceMs, isStateless?.(unit) ? STATELESS_MS : Infinity);
    if (this.#ageMs() >= graceMs) return undefined;
    const seconds = graceMs / 1_000;
    const reason = `after a restart of the cluster it waits up to ${seconds} s for its machine`;
    return { machine, reason };
  }

  /** Notes that a machine's daemon has answered. The view must show its current record. */
  noteAlive(machine: string): void {
    this.#seenAlive.add(machine);
  }

  /** Returns a revision since which a machine's daemon has run. It rewrites its record when its TTL changes. */
  #runningSince(machine: string): number {
    const current = this.#view.machines.get(machine);
    if (current === undefined) return Infinity;

    const listed = this.#listed.get(machine) ?? current;
    return listed.value.bootId === current.value.bootId ? listed.modRevision : current.modRevision;
  }

  #observe(): void {
    const { listed, revision, machines } = this.#view;
    if (!listed) return;
    if (this.#start === undefined) {
      this.#start = { at: this.#options.now(), revision };
      for (const [id, record] of machines) this.#listed.set(id, record);
    }
    for (const [id, { value, modRevision }] of machines) {
      const ttlMs = Math.max(this.#options.ttlMs, (value.ttlSeconds ?? 0) * 1_000);
      const isSettled = this.#ageMs() > ttlMs + EXPIRY_SLACK_MS;
      if (isSettled || modRevision > this.#start.revision) this.#seenAlive.add(id);
    }
  }

  #ageMs(): number {
    return this.#start === undefined ? 0 : this.#options.now() - this.#start.at;
  }
}
