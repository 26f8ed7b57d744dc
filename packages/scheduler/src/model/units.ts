import { RefusalMemory } from "../cluster/refusal-memory.js";
import { isExactId, onlyMachine } from "../filters/machine-id.js";
import type { Job, UnitRequests } from "../types.js";
import { type Glob, GlobIndex } from "./glob-index.js";
import { Interner } from "./interner.js";
import { groupOf, type NormalizedJob, normalizeJob, withoutRules } from "./normalize-job.js";
import { Requests } from "./requests.js";
import type { StaticFit } from "./static-fit.js";
import { Templates } from "./templates.js";
import { UnitIndex } from "./unit-index.js";
import {
  byName,
  type Kind,
  type Peer,
  type SpreadGroup,
  UnitNode,
  type UnitRules,
} from "./unit-node.js";

const NONE: readonly never[] = [];

/** Called when a glob starts (1) or stops (−1) matching an existing unit. */
type OnMatch = (unit: UnitNode, glob: Glob, by: 1 | -1) => void;

/** The cluster's units, with the indexes that link them: globs, peers and spread groups. */
export class Units {
  readonly #fit: StaticFit;
  readonly #onMatch: OnMatch;
  readonly #templates = new Templates();
  readonly byName: UnitIndex = new UnitIndex(this.#templates);
  readonly #globs = new GlobIndex(this.#templates);
  /** CPU → memory → tasks → CPU weight → the shared Requests. */
  readonly #requests = new Map<number, Map<number, Map<number, Map<number, Requests>>>>();
  readonly #spreads = new Map<string, SpreadGroup>();
  readonly #kinds = new Interner<Kind>();
  /** MachineOf= targets by name. */
  readonly #peers = new Map<string, Peer>();
  readonly #wantedGlobals = new Set<UnitNode>();
  /** `#wantedGlobals` sorted by name. Undefined if stale. */
  #globals: readonly UnitNode[] | undefined = NONE;

  constructor(fit: StaticFit, onMatch: OnMatch) {
    this.#fit = fit;
    this.#onMatch = onMatch;
  }

  /** The wanted global units, sorted by name. */
  get globals(): readonly UnitNode[] {
    this.#globals ??= [...this.#wantedGlobals].sort(byName);
    return this.#globals;
  }

  /** Returns the equivalence class of the units that every constraint treats like this one. */
  kindOf(unit: UnitNode): Kind {
    unit.kind ??= this.#kinds.get(kindKey(unit), newKind);
    return unit.kind;
  }

  /**
   * Like `kindOf`, for a MachineOf= group. The key includes names, because members name each other.
   */
  kindOfAll(group: readonly UnitNode[]): Kind {
    if (group.length === 1) return this.kindOf(group[0]!);
    const key = group.map((unit) => `${unit.name} ${kindKey(unit)}`).join("\n");
    return this.#kinds.get(key, newKind);
  }

  /** Adds new units, and updates the glob matches of both new and existing units. */
  add(jobs: readonly Job[]): UnitNode[] {
    const fresh: Glob[] = [];
    let last: NormalizedJob | undefined;
    let rules: UnitRules | undefined;
    const added = jobs.map((job) => {
      const normalized = normalizeJob(job);
      rules =
        rules !== undefined && last !== undefined && haveSameRules(normalized, last)
          ? this.#shareRules(rules)
          : this.#resolve(normalized, fresh);
      last = normalized;
      return new UnitNode(normalized.name, job, rules);
    });
    if (this.byName.size > 0) this.#matchExisting(fresh);
    for (const unit of added) this.#index(unit);
    this.#matchExact(added);
    this.#findPeers(added);
    return added;
  }

  /** The unit must not be on any machine. */
  remove(unit: UnitNode): void {
    this.byName.delete(unit);
    if (this.#wantedGlobals.delete(unit)) this.#globals = undefined;
    if (unit.followers !== undefined) linkPeer(this.#peers.get(unit.name)!, undefined);
    for (const peer of unit.peers) {
      peer.followers.delete(unit);
      if (peer.followers.size > 0) continue;
      this.#peers.delete(peer.name);
      if (peer.unit !== undefined) peer.unit.followers = undefined;
    }
    for (const glob of unit.conflicts) this.#release(glob);
    if (unit.replaces !== undefined) this.#release(unit.replaces);
    for (const group of unit.spreads) if (--group.members === 0) this.#spreads.delete(group.id);
  }

  #resolve(normalized: NormalizedJob, fresh: Glob[]): UnitRules {
    const { desired, fleet, requests, spread } = normalized;
    if (normalized.finished && !fleet.global) {
      return { ...this.#resolve(withoutRules(normalized), fresh), finished: true };
    }
    return {
      desired,
      global: fleet.global,
      finished: false,
      exited: normalized.exited,
      priority: normalized.priority,
      failedOn: normalized.failedOn,
      machineId: onlyMachine(normalized),
      isExactId: isExactId(normalized),
      peers: fleet.global ? NONE : this.#peersOf(fleet.machineOf),
      conflicts: normalized.exited ? NONE : this.#declareAll(fleet.conflicts, fresh),
      replaces:
        fleet.replaces === undefined || fleet.global
          ? undefined
          : this.#declare(fleet.replaces, fresh),
      requests: this.#requestsOf(requests),
      ports: normalized.ports,
      shape: this.#fit.shape(fleet.machineMetadata),
      affinity: this.#fit.affinity(normalized.affinity),
      spreads: spread.length === 0 ? NONE : this.#spreadGroups(normalized),
    };
  }

  /**
   * Reuses the previous job's rules. Consecutive instances of a template usually have equal ones.
   */
  #shareRules(rules: UnitRules): UnitRules {
    for (const glob of rules.conflicts) glob.declarers++;
    if (rules.replaces !== undefined) rules.replaces.declarers++;
    for (const group of rules.spreads) group.members++;
    return rules;
  }

  #peersOf(names: readonly string[]): readonly Peer[] {
    if (names.length === 0) return NONE;
    return names.map((name) =>
      this.#peers.getOrInsertComputed(name, () => ({
        name,
        unit: undefined,
        followers: new Set(),
      })),
    );
  }

  #declareAll(patterns: readonly string[], fresh: Glob[]): readonly Glob[] {
    if (patterns.length === 0) return NONE;
    if (patterns.length === 1) return this.#declare(patterns[0]!, fresh).alone;
    return [...new Set(patterns)].map((pattern) => this.#declare(pattern, fresh));
  }

  #declare(pattern: string, fresh: Glob[]): Glob {
    const glob = this.#globs.declare(pattern);
    if (glob.declarers === 1) fresh.push(glob);
    return glob;
  }

  #requestsOf(amounts: UnitRequests): Requests {
    const { cpu = 0, memory = 0, tasks = 0, cpuWeight = 0 } = amounts;
    const byMemory = this.#requests.getOrInsertComputed(cpu, () => new Map());
    const byTasks = byMemory.getOrInsertComputed(memory, () => new Map());
    const byWeight = byTasks.getOrInsertComputed(tasks, () => new Map());
    return byWeight.getOrInsertComputed(cpuWeight, () => new Requests(amounts));
  }

  #spreadGroups(job: NormalizedJob): SpreadGroup[] {
    const name = groupOf(job) ?? job.name;
    return [...new Set(job.spread)].map((key) => {
      const id = `${name}\0${key}`;
      const group = this.#spreads.getOrInsertComputed(id, () => ({
        id,
        key,
        counts: new Map(),
        members: 0,
      }));
      group.members++;
      return group;
    });
  }

  #index(unit: UnitNode): void {
    this.byName.add(unit);
    if (unit.matchable) unit.matches = this.#globs.matching(unit.name);
    if (!unit.global || !unit.wanted) return;
    this.#wantedGlobals.add(unit);
    this.#globals = undefined;
  }

  /**
   * Matches the added units against the globs without wildcards. Like `#findPeers`, it iterates
   * over the smaller side, because a lookup in a large map is the most expensive step in adding a
   * unit.
   */
  #matchExact(added: readonly UnitNode[]): void {
    const { exact } = this.#globs;
    const learn = (unit: UnitNode | undefined, glob: Glob | undefined): void => {
      if (unit === undefined || glob === undefined || !unit.matchable) return;
      if (unit.matches.length === 0) unit.matches = glob.alone;
      else if (!unit.matches.includes(glob)) unit.matches = [...unit.matches, glob];
    };
    if (exact.size < added.length) {
      for (const [name, glob] of exact) learn(this.byName.get(name), glob);
    } else for (const unit of added) learn(unit, exact.get(unit.name));
  }

  #findPeers(added: readonly UnitNode[]): void {
    for (const unit of added) for (const peer of unit.peers) peer.followers.add(unit);
    if (this.#peers.size < added.length) {
      for (const peer of this.#peers.values()) linkPeer(peer, this.byName.get(peer.name));
      return;
    }
    for (const unit of added) {
      for (const peer of unit.peers) linkPeer(peer, this.byName.get(peer.name));
      const peer = this.#peers.get(unit.name);
      if (peer !== undefined) linkPeer(peer, unit);
    }
  }

  #matchExisting(fresh: readonly Glob[]): void {
    for (const glob of fresh) {
      for (const unit of this.#candidates(glob)) {
        if (unit.matchable && glob.matches(unit.name)) this.#learn(unit, glob, 1);
      }
    }
  }

  #release(glob: Glob): void {
    if (!this.#globs.release(glob)) return;
    for (const unit of this.#candidates(glob)) {
      if (unit.matches.includes(glob)) this.#learn(unit, glob, -1);
    }
  }

  #learn(unit: UnitNode, glob: Glob, by: 1 | -1): void {
    const others = unit.matches.filter((other) => other !== glob);
    unit.matches = by === 1 ? [...others, glob] : others;
    unit.kind = undefined;
    this.#onMatch(unit, glob, by);
  }

  /** Returns the units that a glob may match: one by name, a template's instances, or else all. */
  #candidates(glob: Glob): Iterable<UnitNode> {
    if (glob.exact) {
      const unit = this.byName.get(glob.pattern);
      return unit === undefined ? NONE : [unit];
    }
    return glob.template?.units ?? this.byName.values();
  }
}

/** Returns true if two jobs resolve to the same rules. Returns false if checking would be slow. */
function haveSameRules(a: NormalizedJob, b: NormalizedJob): boolean {
  const { fleet: one, requests: asked } = a;
  const { fleet: other, requests: wanted } = b;
  return (
    a.desired === b.desired &&
    a.finished === b.finished &&
    a.exited === b.exited &&
    a.priority === b.priority &&
    sameList(a.failedOn, b.failedOn) &&
    one.global === other.global &&
    one.machineId === other.machineId &&
    a.machine === b.machine &&
    a.tie === b.tie &&
    a.ports === b.ports &&
    one.replaces === other.replaces &&
    one.machineMetadata.size + other.machineMetadata.size === 0 &&
    sameList(one.conflicts, other.conflicts) &&
    sameList(one.machineOf, other.machineOf) &&
    asked.cpu === wanted.cpu &&
    asked.memory === wanted.memory &&
    asked.tasks === wanted.tasks &&
    asked.cpuWeight === wanted.cpuWeight &&
    a.affinity === b.affinity &&
    sameList(a.spread, b.spread) &&
    (a.spread.length === 0 || spreadTogether(a, b))
  );
}

function spreadTogether(a: NormalizedJob, b: NormalizedJob): boolean {
  const group = groupOf(a);
  return group !== undefined && group === groupOf(b);
}

function sameList(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((one, i) => one === b[i]));
}

function newKind(): Kind {
  return {
    refusals: new RefusalMemory(),
    preemptionRefusals: new RefusalMemory(),
    exhaustedAt: -1,
  };
}

/** Units with the same key get the same refusals. */
function kindKey(unit: UnitNode): string {
  const { machineId, shape, peers, conflicts, replaces, matches, requests, priority } = unit;
  const { cpu, memory, tasks } = requests;
  const ids = (globs: readonly Glob[]): string => globs.map(({ id }) => id).join();
  return (
    `${shape.id} ${unit.isExactId ? "=" : "~"}${machineId ?? ""} ${unit.failedOn.join()} ${cpu} ${memory} ${tasks} ${priority} ` +
    `${ids(conflicts)} ${ids(matches)} ${replaces?.id ?? ""} ${peers.map(({ name }) => name).join()}` +
    (unit.ports.length === 0 ? "" : JSON.stringify([unit.desired, unit.ports]))
  );
}

/** Links a MachineOf= target to the unit of that name, or to undefined if it was removed. */
function linkPeer(peer: Peer, unit: UnitNode | undefined): void {
  peer.unit = unit;
  if (unit !== undefined) unit.followers = peer.followers;
}
