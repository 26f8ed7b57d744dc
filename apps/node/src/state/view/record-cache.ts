import { isDeepStrictEqual } from "node:util";
import type { Compare, KeyValuePair } from "@flotilla/kv";
import { type RegistryKeys, splitKey } from "../keys.js";
import { type Records, textOf } from "../records.js";
import { ConcernedMachines } from "./concerned-machines.js";
import { effectiveMachine } from "./effective-machine.js";
import type { Lookup, UnreadableRecord } from "./lookup.js";
import { RecordDecoder } from "./record-decoder.js";
import { ViewChanges } from "./view-changes.js";

/** A record with the revisions that guard writes based on it. */
export interface Versioned<T> {
  readonly value: T;
  readonly createRevision: number;
  readonly modRevision: number;
}

export type Entry = Pick<KeyValuePair, "key" | "value" | "createRevision" | "modRevision">;

const NONE: ReadonlySet<string> = new Set();

/** The decoded records of the cluster registry, with their indexes. `ClusterView` keeps them current. */
export class RecordCache {
  /**
   * The readable records by kind, then by the rest of their key. For machines and states use the fields
   * below. Before deleting anything for lack of a record, ask {@link RecordCache.lookup}.
   */
  readonly records: RecordMaps;
  readonly units: Map<string, Versioned<Records["unit"]>>;
  readonly desired: Map<string, Versioned<Records["desired"]>>;
  readonly schedule: Map<string, Versioned<Records["schedule"]>>;
  /**
   * Machine records as {@link effectiveMachine} completes them. The revisions are those of the machine's
   * own record.
   */
  readonly machines: Map<string, Versioned<Records["machine"]>> = new Map();
  readonly overrides: Map<string, Versioned<Records["override"]>>;
  readonly rollouts: Map<string, Versioned<Records["rollout"]>>;
  readonly finished: Map<string, Versioned<Records["finished"]>>;
  readonly failures: Map<string, Versioned<Records["failure"]>>;
  readonly timers: Map<string, Versioned<Records["timer"]>>;
  readonly tokens: Map<string, Versioned<Records["token"]>>;
  /** Unit name → machine ID → state. */
  readonly states: Map<string, Map<string, Versioned<Records["state"]>>> = new Map();
  engine: Versioned<string> | undefined;
  /** Grows when a machine comes, goes or changes, but not with its TTL: overload changes that of every machine. */
  machinesVersion = 0;

  readonly #keys: RegistryKeys;
  /** By the key below the prefix. */
  readonly #unreadable = new Map<string, UnreadableRecord>();
  readonly #followers: ViewChanges[] = [];
  /** Machine ID → the names of the units that are scheduled to it. */
  readonly #scheduledOn = new Map<string, Set<string>>();
  readonly #changeCounts = new Map<keyof Records, number>();
  readonly #decoder: RecordDecoder;
  #listings = 0;
  #onRecord: ((key: string | undefined) => void) | undefined;

  constructor(keys: RegistryKeys) {
    const { kinds } = keys;
    this.#keys = keys;
    this.#decoder = new RecordDecoder(kinds);
    this.records = Object.fromEntries(
      Object.keys(kinds).map((kind) => [kind, new Map()]),
    ) as RecordMaps;
    this.units = this.records.unit;
    this.desired = this.records.desired;
    this.schedule = this.records.schedule;
    this.overrides = this.records.override;
    this.rollouts = this.records.rollout;
    this.finished = this.records.finished;
    this.failures = this.records.failure;
    this.timers = this.records.timer;
    this.tokens = this.records.token;
  }

  /** Tells whether a record is present, absent or unreadable. A state's name is `UNIT/MACHINE`. */
  lookup<K extends keyof Records>(kind: K, name: string): Lookup<Records[K]> {
    const key = Buffer.from(this.#keys.of(kind, name));
    const at = (revision: number): Compare => ({ key, target: "mod", result: "equal", revision });

    const record = this.#readable(kind, name);
    if (record) return { type: "present", record, unchanged: at(record.modRevision) };

    const unreadable = this.#unreadable.get(this.#pathOf(kind, name));
    if (unreadable === undefined) return { type: "absent", unchanged: at(0) };
    return { type: "unreadable", record: unreadable, unchanged: at(unreadable.modRevision) };
  }

  /** Tells whether {@link RecordCache.lookup} would answer `absent`. */
  isAbsent(kind: keyof Records, name: string): boolean {
    return this.#readable(kind, name) === undefined && !this.isUnreadable(kind, name);
  }

  /** Tells whether {@link RecordCache.lookup} would answer `unreadable`. */
  isUnreadable(kind: keyof Records, name: string): boolean {
    return this.#unreadable.size > 0 && this.#unreadable.has(this.#pathOf(kind, name));
  }

  /** Lists the unreadable records of these kinds, or of all kinds if none is given. */
  unreadableRecords(...kinds: readonly (keyof Records)[]): UnreadableRecord[] {
    const all = [...this.#unreadable.values()];
    return kinds.length === 0 ? all : all.filter(({ kind }) => kinds.includes(kind));
  }

  /**
   * Tells whether the maps of these kinds, or of all kinds if none is given, leave no record out. Only
   * then do they show that nothing refers to an object.
   */
  canReadAll(...kinds: readonly (keyof Records)[]): boolean {
    return this.#unreadable.size === 0 || this.unreadableRecords(...kinds).length === 0;
  }

  /**
   * Sets the one listener that gets the key, below the prefix, of each record that changes. It gets
   * undefined before a listing replaces all records.
   */
  onRecord(listener: (key: string | undefined) => void): void {
    this.#onRecord = listener;
  }

  /** Yields the keys of all records, below the prefix. */
  *keys(): Generator<string> {
    const { kinds } = this.#keys;
    for (const kind of Object.keys(kinds) as (keyof Records)[]) {
      for (const name of this.records[kind].keys()) yield `${kinds[kind].folder}/${name}`;
    }
    for (const [unit, states] of this.states) {
      for (const machine of states.keys()) yield `${kinds.state.folder}/${unit}/${machine}`;
    }
    yield* this.#unreadable.keys();
  }

  /** Returns a tracker of which records have changed. It cannot be unsubscribed. */
  follow(): ViewChanges {
    const changes = new ViewChanges();
    this.#followers.push(changes);
    return changes;
  }

  /** Returns the names of the units that are scheduled to a machine. The set changes with the view. */
  scheduledOn(machine: string): ReadonlySet<string> {
    return this.#scheduledOn.get(machine) ?? NONE;
  }

  /** Returns a number that grows whenever a record of one of these kinds may have changed. */
  versionOf(...kinds: readonly (keyof Records)[]): number {
    return kinds.reduce((sum, kind) => sum + (this.#changeCounts.get(kind) ?? 0), this.#listings);
  }

  protected replaceAll(kvs: readonly Entry[]): void {
    for (const map of Object.values(this.records)) map.clear();
    this.#onRecord?.(undefined);
    this.#unreadable.clear();
    this.machines.clear();
    this.states.clear();
    this.engine = undefined;
    this.#scheduledOn.clear();
    for (const follower of this.#followers) follower.reset();
    const concerned = ConcernedMachines.all();
    for (const kv of kvs) this.setRecord(kv.key, kv, concerned);
    this.#listings++;
  }

  protected setRecord(key: Uint8Array, kv: Entry | undefined, concerned: ConcernedMachines): void {
    const [folder = "", ...rest] = this.#split(key);
    const versioned = <T>(value: T | undefined): Versioned<T> | undefined =>
      kv === undefined || value === undefined
        ? undefined
        : { value, createRevision: kv.createRevision, modRevision: kv.modRevision };
    if (folder === "engine") this.engine = versioned(kv && Buffer.from(kv.value).toString("utf8"));
    if (folder === "engine") this.#onRecord?.(folder);
    const [name, machine] = rest;
    const kind = this.#keys.kindIn(folder);
    if (name === undefined || kind === undefined) return;
    for (const follower of this.#followers) follower.changed(this.#keys.kinds[kind], name);
    this.#changeCounts.set(kind, (this.#changeCounts.get(kind) ?? 0) + 1);
    concerned.note(this, kind, name, machine);
    const id = rest.join("/");
    const stored = kv && this.#decoder.decode(kind, kv.value);
    const record = versioned(stored && (this.#keys.kinds[kind].upgrade?.(stored, id) ?? stored));
    const path = this.#pathOf(kind, id);
    if (kv === undefined || record !== undefined) this.#unreadable.delete(path);
    else {
      const { createRevision, modRevision } = kv;
      const text = textOf(kv.value);
      this.#unreadable.set(path, { kind, name: id, key: path, text, createRevision, modRevision });
    }
    this.#onRecord?.(path);
    if (kind !== "state") {
      if (kind === "schedule") this.#index(id, false);
      remember<unknown>(this.records[kind], id, record);
      if (kind === "schedule") this.#index(id, true);
      if (kind === "machine" || kind === "override" || kind === "member") this.#updateMachine(id);
    } else if (machine !== undefined) {
      const byMachine = this.states.get(name) ?? new Map();
      remember(byMachine, machine, record);
      remember(this.states, name, byMachine.size === 0 ? undefined : byMachine);
    }
    concerned.note(this, kind, name, machine);
  }

  #readable<K extends keyof Records>(kind: K, name: string): Versioned<Records[K]> | undefined {
    if (kind !== "state") return this.records[kind].get(name);
    const [unit = "", machine = ""] = name.split("/");
    return this.states.get(unit)?.get(machine) as Versioned<Records[K]> | undefined;
  }

  #pathOf(kind: keyof Records, name: string): string {
    return `${this.#keys.kinds[kind].folder}/${name}`;
  }

  /** Adds a unit to the set of the machine that it is scheduled to, or removes it. */
  #index(unit: string, isThere: boolean): void {
    const machine = this.schedule.get(unit)?.value.machine;
    if (machine === undefined) return;
    const units = this.#scheduledOn.get(machine) ?? new Set();
    if (isThere) units.add(unit);
    else units.delete(unit);
    remember(this.#scheduledOn, machine, units.size === 0 ? undefined : units);
  }

  #updateMachine(machine: string): void {
    const withoutTtl = (): object => ({ ...this.machines.get(machine)?.value, ttlSeconds: 0 });
    const before = withoutTtl();
    this.#combine(machine);
    if (!isDeepStrictEqual(before, withoutTtl())) this.machinesVersion++;
  }

  #combine(machine: string): void {
    const own = this.records.machine.get(machine);
    if (own === undefined) {
      this.machines.delete(machine);
      return;
    }
    const override = this.overrides.get(machine)?.value;
    const member = this.records.member.get(machine)?.value;
    const value = effectiveMachine(own.value, override, member);
    this.machines.set(machine, value === own.value ? own : { ...own, value });
  }

  #split(key: Uint8Array): readonly string[] {
    return splitKey(this.#keys, textOf(key));
  }
}

type RecordMaps = { readonly [K in keyof Records]: Map<string, Versioned<Records[K]>> };

function remember<T>(map: Map<string, T>, name: string, value: T | undefined): void {
  if (value === undefined) map.delete(name);
  else map.set(name, value);
}
