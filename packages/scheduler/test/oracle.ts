import { pathMatch } from "@flotilla/units";
import type { ClusterState, Machine, Resources, Strategy, UnitJob } from "../src/index.js";

/**
 * A naive reference scheduler. It has no index and no rollback, and copies plain maps
 * before each attempt. It shares nothing with the planner but the types and `pathMatch`.
 */

/** The one malformed glob of the tests. */
export const MALFORMED = "a[";

export type Placements = ReadonlyMap<string, string>;

const RESOURCES = ["cpu", "memory", "tasks"] as const;

/** fleet: a malformed glob matches nothing. */
const matches = (pattern: string | undefined, name: string): boolean =>
  pattern !== undefined && pattern !== MALFORMED && pathMatch(pattern, name);
const byName = (a: { name: string }, b: { name: string }): number => (a.name < b.name ? -1 : 1);
const wanted = (unit: UnitJob): boolean => unit.desired !== "inactive";
const priority = (unit: UnitJob): number => unit.priority ?? 50;
const requestOf = (unit: UnitJob, what: keyof Resources): number => unit.requests?.[what] ?? 0;
const size = (unit: UnitJob): number =>
  Math.max(requestOf(unit, "cpu") / 1000, requestOf(unit, "memory") / (4 * 1024 ** 3));
const template = (name: string): string =>
  name.includes("@") ? name.slice(0, name.indexOf("@")) : `${name} alone`;

/** Compares two lists of numbers lexicographically. */
function lexical(a: readonly number[], b: readonly number[]): number {
  return a.map((one, i) => one - b[i]!).find((difference) => difference !== 0) ?? 0;
}

/** Returns the units in scheduling order. */
export function inQueueOrder(units: readonly UnitJob[], strategy: Strategy): UnitJob[] {
  const sizeOf = (unit: UnitJob): number => (strategy === "least-units" ? 0 : size(unit));
  return [...units]
    .sort(byName)
    .sort((a, b) => lexical([-priority(a), -sizeOf(a)], [-priority(b), -sizeOf(b)]));
}

export class Oracle {
  readonly machines: readonly Machine[];
  readonly units: readonly UnitJob[];
  readonly strategy: Strategy;
  readonly #byName: ReadonlyMap<string, UnitJob>;
  readonly #homes: Placements;

  constructor({ machines, units, placements, strategy = "least-units" }: ClusterState) {
    this.machines = [...machines].sort((a, b) => (a.id < b.id ? -1 : 1));
    this.units = units.map(withoutRules).sort(byName);
    this.strategy = strategy;
    this.#homes = placements;
    this.#byName = new Map(this.units.map((unit) => [unit.name, unit]));
  }

  conflict(a: UnitJob, b: UnitJob): boolean {
    if (a.name === b.name || a.finished || b.finished) return false;
    return (
      a.fleet.conflicts.some((glob) => matches(glob, b.name)) ||
      b.fleet.conflicts.some((glob) => matches(glob, a.name))
    );
  }

  replaces(a: UnitJob, b: UnitJob): boolean {
    if (a.name === b.name) return false;
    if (a.fleet.global || b.fleet.global || a.finished || b.finished) return false;
    return matches(a.fleet.replaces, b.name) && !matches(b.fleet.replaces, a.name);
  }

  fits({ name, fleet, failedOn }: UnitJob, machine: Machine): boolean {
    const { id, availability = "active" } = machine;
    if (availability === "leaving") return false;
    if (!fleet.global && availability !== "active" && this.#homes.get(name) !== id) return false;
    if (!fleet.global && failedOn?.includes(id)) return false;
    const { machineId } = fleet;
    if (!fleet.global && machineId !== undefined) {
      if (machineId !== machine.id && machineId !== machine.id.slice(0, 8)) return false;
    }
    return [...fleet.machineMetadata].every(([key, values]) =>
      values.includes(machine.metadata[key] ?? "\0"),
    );
  }

  /** Returns true if the unit fits with the others. Only resources that it requests count. */
  roomBeside(unit: UnitJob, machine: Machine, others: readonly UnitJob[]): boolean {
    return RESOURCES.every((what) => {
      const capacity = machine.capacity?.[what];
      if (capacity === undefined || requestOf(unit, what) === 0) return true;
      const used = others.reduce((sum, other) => sum + requestOf(other, what), 0);
      return used + requestOf(unit, what) <= capacity;
    });
  }

  /** Placed units and globals of a machine. */
  on(machine: Machine, placements: Placements): UnitJob[] {
    const here = this.#placedOn(machine, placements);
    for (const unit of this.units) {
      if (!unit.fleet.global || !wanted(unit) || !this.fits(unit, machine)) continue;
      if (here.some((other) => this.conflict(unit, other))) continue;
      if (this.roomBeside(unit, machine, here)) here.push(unit);
    }
    return here;
  }

  /** Checks a unit's constraints on a machine, except resources and moving its victims. */
  allowed(unit: UnitJob, machine: Machine, placements: Placements): boolean {
    return this.#allowedBeside(unit, machine, this.on(machine, placements));
  }

  /** Checks the constraints and the resources. */
  able(unit: UnitJob, machine: Machine, placements: Placements): boolean {
    const here = this.on(machine, placements);
    return this.#allowedBeside(unit, machine, here) && this.roomBeside(unit, machine, here);
  }

  victims(unit: UnitJob, machine: Machine, placements: Placements): UnitJob[] {
    return this.on(machine, placements).filter((other) => this.replaces(unit, other));
  }

  /** One line for each rule that the placements break. */
  violations(placements: Placements): Set<string> {
    const found = new Set<string>();
    for (const [name, id] of placements) {
      const unit = this.#byName.get(name);
      const machine = this.machines.find((each) => each.id === id);
      if (unit === undefined || !wanted(unit) || unit.fleet.global) found.add(`${name}: unwanted`);
      else if (machine === undefined) found.add(`${name}: ${id} is gone`);
      else {
        if (!this.fits(unit, machine)) found.add(`${name}: unfit for ${id}`);
        const here = this.on(machine, placements);
        for (const peer of unit.fleet.machineOf) {
          if (!here.some((other) => other.name === peer)) found.add(`${name}: without ${peer}`);
        }
        const others = here.filter((other) => other !== unit);
        for (const other of others) {
          if (this.conflict(unit, other)) found.add(`${name}: conflicts with ${other.name}`);
          if (this.replaces(unit, other)) found.add(`${name}: beside its victim ${other.name}`);
        }
        if (!this.roomBeside(unit, machine, others)) found.add(`${name}: too much for ${id}`);
      }
    }
    return found;
  }

  /** Returns all machines in the unit's order of preference. */
  byPreference(unit: UnitJob, placements: Placements): Machine[] {
    const rank = new Map(this.machines.map((each) => [each, this.#rank(unit, each, placements)]));
    return [...this.machines].sort((a, b) => lexical(rank.get(a)!, rank.get(b)!));
  }

  /** The placements with the unit on the machine and its victims elsewhere, or undefined. */
  place(
    unit: UnitJob,
    machine: Machine,
    placements: Placements,
    mayReplace: boolean,
  ): Placements | undefined {
    if (!this.allowed(unit, machine, placements)) return undefined;
    const victims = this.victims(unit, machine, placements);
    if (victims.length === 0) {
      if (!this.able(unit, machine, placements)) return undefined;
      return new Map([...placements, [unit.name, machine.id]]);
    }
    if (!mayReplace) return undefined;
    const displacedUnits = this.#withFollowers(victims, machine, placements);
    const start = this.#insteadOf([unit], machine, displacedUnits, placements);
    return this.groups([...displacedUnits].sort(byName)).reduce<Placements | undefined>(
      (moved, group) => moved && this.#moveAway(group, machine, moved),
      start,
    );
  }

  /** The units split into those that MachineOf= ties together, all in the order given. */
  groups(units: readonly UnitJob[]): UnitJob[][] {
    const place = (unit: UnitJob): number => units.indexOf(unit);
    let groups = units.map((unit) => [unit]);
    for (const unit of units) {
      const tied = groups.filter(
        (group) =>
          group.includes(unit) || group.some(({ name }) => unit.fleet.machineOf.includes(name)),
      );
      groups = [...groups.filter((group) => !tied.includes(group)), tied.flat()];
    }
    return groups
      .map((group) => group.sort((a, b) => place(a) - place(b)))
      .sort((a, b) => place(a[0]!) - place(b[0]!))
      .map(leadersFirst);
  }

  /** The schedule pass, from placements that break no rule. */
  assign(start: Placements): Placements {
    const back = new Set<UnitJob>();
    let placements = start;
    for (;;) {
      const before = placements;
      const waiting = this.units.filter(
        (unit) => wanted(unit) && !unit.fleet.global && !unit.finished && !before.has(unit.name),
      );
      for (const group of this.groups(inQueueOrder(waiting, this.strategy))) {
        placements = this.#assignGroup(group, placements);
      }
      if (waiting.some(({ name }) => placements.has(name))) continue;
      const home = this.#undoNeedlessEvictions(placements, back);
      if (home === placements) return placements;
      placements = home;
    }
  }

  /** Moves the unit and its followers back to its original machine, if possible. */
  backHome(unit: UnitJob, placements: Placements): Placements | undefined {
    const at = (id: string | undefined) => this.machines.find((each) => each.id === id);
    const home = at(this.#homes.get(unit.name));
    const from = at(placements.get(unit.name));
    if (home === undefined || home === from) return undefined;
    const movers = from === undefined ? [unit] : this.#withFollowers([unit], from, placements);
    const names = movers.map(({ name }) => name);
    const without = new Map([...placements].filter(([name]) => !names.includes(name)));
    if (from !== undefined) {
      const here = this.on(from, without);
      const withoutPeers = here.some(
        ({ fleet }) =>
          !fleet.global && !fleet.machineOf.every((p) => here.some((o) => o.name === p)),
      );
      if (withoutPeers) return undefined;
    }
    return this.#placeAll(leadersFirst(movers.sort(byName)), home, without);
  }

  #undoNeedlessEvictions(start: Placements, back: Set<UnitJob>): Placements {
    let placements = start;
    for (const unit of this.units) {
      if (back.has(unit) || !placements.has(unit.name)) continue;
      const moved = this.backHome(unit, placements);
      if (moved !== undefined) back.add(unit);
      placements = moved ?? placements;
    }
    return placements;
  }

  /** Places the group on one machine by preempting lower priorities, if possible. */
  preempt(group: readonly UnitJob[], placements: Placements): Placements | undefined {
    if (group.some(({ fleet }) => fleet.replaces !== undefined)) return undefined;
    const requesting = group.filter((unit) => RESOURCES.some((what) => requestOf(unit, what) > 0));
    if (requesting.length === 0) return undefined;
    const sum = (what: keyof Resources): number =>
      group.reduce((all, unit) => all + requestOf(unit, what), 0);
    const together: UnitJob = {
      ...group[0]!,
      priority: Math.min(...requesting.map(priority)),
      requests: { cpu: sum("cpu"), memory: sum("memory"), tasks: sum("tasks") },
    };
    const pushes = this.byPreference(group[0]!, placements).flatMap((machine) => {
      const here = this.on(machine, placements);
      const allowed = group.every((unit, i) =>
        this.#allowedBeside(unit, machine, [...here, ...group.slice(0, i)]),
      );
      const victims = allowed ? this.#pushedFrom(machine, together, placements) : undefined;
      return victims === undefined ? [] : [{ machine, victims }];
    });
    const cost = (victims: readonly UnitJob[]): number[] => [
      Math.max(...victims.map(priority)),
      victims.length,
    ];
    const sorted = pushes.sort((a, b) => lexical(cost(a.victims), cost(b.victims)));
    return sorted
      .map(({ machine, victims }) => this.#insteadOf(group, machine, victims, placements))
      .find((result) => result !== undefined);
  }

  #placedOn(machine: Machine, placements: Placements): UnitJob[] {
    return this.units.filter(
      ({ name, fleet }) => !fleet.global && placements.get(name) === machine.id,
    );
  }

  #allowedBeside(unit: UnitJob, machine: Machine, here: readonly UnitJob[]): boolean {
    return (
      this.fits(unit, machine) &&
      unit.fleet.machineOf.every((peer) => here.some(({ name }) => name === peer)) &&
      !here.some((other) => this.conflict(unit, other) || this.replaces(other, unit))
    );
  }

  /** Replaces `displacedUnits` with `units` on the machine, unless a unit there would lose a peer. */
  #insteadOf(
    units: readonly UnitJob[],
    machine: Machine,
    displacedUnits: readonly UnitJob[],
    placements: Placements,
  ): Placements | undefined {
    // Global units claim the freed resources only after these units are placed.
    const beside = this.on(machine, placements).filter((other) => !displacedUnits.includes(other));
    for (const unit of units) {
      if (!this.#allowedBeside(unit, machine, beside)) return undefined;
      if (!this.roomBeside(unit, machine, beside)) return undefined;
      beside.push(unit);
    }
    const names = displacedUnits.map(({ name }) => name);
    const moved = new Map([...placements].filter(([name]) => !names.includes(name)));
    for (const { name } of units) moved.set(name, machine.id);
    const here = this.on(machine, moved);
    const withoutPeers = here.filter(
      ({ fleet }) => !fleet.global && !fleet.machineOf.every((p) => here.some((o) => o.name === p)),
    );
    return withoutPeers.length > 0 ? undefined : moved;
  }

  /** Smaller is better: affinity, siblings by each Spread= key, how full, and the order of IDs. */
  #rank(unit: UnitJob, machine: Machine, placements: Placements): number[] {
    const affinity = (unit.affinity ?? [])
      .filter(({ key, value }) => machine.metadata[key] === value)
      .reduce((sum, { weight }) => sum + weight, 0);
    const siblings = (unit.spread ?? []).map(
      (key) =>
        this.units.filter((other) => {
          const home = this.machines.find(({ id }) => id === placements.get(other.name));
          return (
            home !== undefined &&
            template(other.name) === template(unit.name) &&
            other.spread?.includes(key) === true &&
            (home.metadata[key] ?? "") === (machine.metadata[key] ?? "")
          );
        }).length,
    );
    const full = this.#fullness(machine, placements);
    const level = this.strategy === "pack" ? -full : full;
    return [-affinity, ...siblings, level, this.machines.indexOf(machine)];
  }

  #fullness(machine: Machine, placements: Placements): number {
    const here = this.on(machine, placements);
    if (this.strategy === "least-units") return here.length;
    const weight = here.reduce((sum, unit) => sum + (unit.requests?.cpuWeight ?? 0), 0);
    const shares = RESOURCES.map((what) => {
      const asked = here.reduce((sum, unit) => sum + requestOf(unit, what), 0);
      const used = what === "cpu" ? asked + weight / 10 : asked;
      const share = Math.floor((used / (machine.capacity?.[what] ?? Infinity)) * 256);
      return Number.isNaN(share) ? 256 : Math.min(share, 256);
    });
    return Math.max(here.length, ...shares);
  }

  #pushedFrom(machine: Machine, unit: UnitJob, placements: Placements): UnitJob[] | undefined {
    const here = this.on(machine, placements);
    const without = (leaving: readonly UnitJob[]): UnitJob[] =>
      here.filter((other) => !leaving.includes(other));
    const lower = here.filter((one) => !one.fleet.global && priority(one) < priority(unit));
    lower.sort((a, b) => lexical([priority(a), -size(a)], [priority(b), -size(b)]) || byName(a, b));
    if (this.roomBeside(unit, machine, here)) return undefined;
    let leaving: UnitJob[] = [];
    for (const one of lower) {
      if (this.roomBeside(unit, machine, without(leaving))) break;
      const all = this.#withFollowers([one], machine, placements);
      if (all.some((each) => priority(each) >= priority(unit))) continue;
      leaving = [...leaving, ...all.filter((each) => !leaving.includes(each))];
    }
    if (!this.roomBeside(unit, machine, without(leaving))) return undefined;
    for (const one of [...leaving].reverse()) {
      const fewer = leaving.filter((other) => other !== one);
      if (fewer.some(({ name }) => one.fleet.machineOf.includes(name))) continue;
      if (this.roomBeside(unit, machine, without(fewer))) leaving = fewer;
      else leaving = [...fewer, one];
    }
    return leaving;
  }

  #moveAway(
    group: readonly UnitJob[],
    from: Machine,
    placements: Placements,
  ): Placements | undefined {
    return this.byPreference(group[0]!, placements)
      .filter((other) => other !== from && this.fits(group[0]!, other))
      .map((other) => this.#placeAll(group, other, placements))
      .find((result) => result !== undefined);
  }

  #placeAll(
    group: readonly UnitJob[],
    machine: Machine,
    placements: Placements,
  ): Placements | undefined {
    let result: Placements | undefined = placements;
    for (const unit of group) {
      if (result !== undefined) result = this.place(unit, machine, result, false);
    }
    return result;
  }

  #withFollowers(victims: readonly UnitJob[], machine: Machine, placements: Placements): UnitJob[] {
    const displacedUnits = [...victims];
    for (const displaced of displacedUnits) {
      for (const unit of this.units) {
        if (placements.get(unit.name) !== machine.id || displacedUnits.includes(unit)) continue;
        if (unit.fleet.machineOf.includes(displaced.name)) displacedUnits.push(unit);
      }
    }
    return displacedUnits;
  }

  #assignGroup(group: readonly UnitJob[], start: Placements): Placements {
    let placements = start;
    for (let left = [...group]; ; left = left.filter(({ name }) => !placements.has(name))) {
      const attempts = this.byPreference(left[0]!, placements).map((machine) => {
        let result = placements;
        let count = 0;
        for (const unit of left) {
          const next = this.place(unit, machine, result, true);
          if (next !== undefined) count++;
          result = next ?? result;
        }
        return { count, result };
      });
      const most = Math.max(0, ...attempts.map(({ count }) => count));
      const pushed = most < left.length ? this.preempt(left, placements) : undefined;
      if (pushed !== undefined) return pushed;
      if (most > 0) placements = attempts.find(({ count }) => count === most)!.result;
      else {
        for (const unit of left) placements = this.preempt([unit], placements) ?? placements;
        return placements;
      }
      if (most === left.length) return placements;
    }
  }
}

/** A finished batch unit has no constraints. */
function withoutRules(unit: UnitJob): UnitJob {
  const { name, desired, fleet, finished = false } = unit;
  if (!finished || fleet.global) return { ...unit, finished: false };
  const none = { machineMetadata: new Map(), machineOf: [], conflicts: [], global: false };
  return { name, desired, finished, fleet: none };
}

function leadersFirst(group: readonly UnitJob[]): UnitJob[] {
  const ordered: UnitJob[] = [];
  const open = new Set<UnitJob>();
  const visit = (unit: UnitJob): void => {
    if (open.has(unit)) return;
    open.add(unit);
    for (const peer of unit.fleet.machineOf) {
      const leader = group.find(({ name }) => name === peer);
      if (leader !== undefined) visit(leader);
    }
    ordered.push(unit);
  };
  for (const unit of group) visit(unit);
  return ordered;
}
