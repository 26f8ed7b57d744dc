import type { MachineNode } from "../model/machine-node.js";
import type { Strategy } from "../types.js";
import { MachineSet, wordWithout } from "./machine-set.js";

/** The number of load levels between an empty machine and one with an exhausted resource. */
const LEVELS = 256;

/** The CPUWeight= that counts as a thousandth of a CPU. */
const WEIGHT_PER_MILLICPU = 10;

/**
 * Orders machines by load level, and then by ID. The level is the number of units. With a strategy
 * other than `least-units`, it is at least the used share of the scarcest resource, in 256ths.
 *
 * Each level is a bit set, so a change moves one bit, and a search skips unsuitable machines 32 at
 * a time.
 */
export class LoadOrder {
  readonly #strategy: Strategy;
  readonly #machineCount: number;
  readonly #levels: Level[] = [];
  /** A lower bound on the level of all machines. */
  #lowest = 0;

  constructor(strategy: Strategy, machineCount: number) {
    this.#strategy = strategy;
    this.#machineCount = machineCount;
  }

  add(machine: MachineNode): void {
    machine.level = this.#levelOf(machine);
    this.#enter(machine);
  }

  remove({ level, rank }: MachineNode): void {
    const { machines } = this.#levels[level]!;
    machines.delete(rank);
    this.#levels[level]!.size -= 1;
  }

  /** Call this after every change to the machine's units or capacity. */
  update(machine: MachineNode): void {
    const level = this.#levelOf(machine);
    if (level === machine.level) return;
    this.remove(machine);
    machine.level = level;
    this.#enter(machine);
  }

  /**
   * Returns the rank of the first machine that is in `candidates`, is in none of `without`, and
   * passes `accept`, or else -1. `accept` may change placements if it restores them before it
   * returns false.
   */
  first(
    candidates: MachineSet,
    accept: (rank: number) => boolean,
    without: readonly MachineSet[],
  ): number {
    const count = this.#levels.length;
    while (this.#lowest < count && this.#levels[this.#lowest]!.size === 0) this.#lowest++;
    const lowest = this.#lowest;
    for (let i = lowest; i < count; i++) {
      const level = this.#levels[this.#strategy === "pack" ? count - 1 - i + lowest : i]!;
      if (level.size === 0) continue;
      const found = firstIn(level, candidates.words, accept, without);
      if (found >= 0) return found;
    }
    return -1;
  }

  #levelOf({ load, used, cpuWeight, capacity }: MachineNode): number {
    if (this.#strategy === "least-units") return load;
    const share = Math.max(
      (used.cpu + cpuWeight / WEIGHT_PER_MILLICPU) / capacity.cpu,
      used.memory / capacity.memory,
      used.tasks / capacity.tasks,
    );
    // A capacity of zero gives NaN or Infinity. Both count as full.
    return Math.max(load, share <= 1 ? Math.floor(share * LEVELS) : LEVELS);
  }

  #enter({ level, rank }: MachineNode): void {
    for (let next = this.#levels.length; next <= level; next++) {
      this.#levels.push({ machines: new MachineSet(this.#machineCount), size: 0, firstWord: 0 });
    }
    const entered = this.#levels[level]!;
    entered.machines.add(rank);
    entered.size += 1;
    entered.firstWord = Math.min(entered.firstWord, rank >>> 5);
    this.#lowest = Math.min(this.#lowest, level);
  }
}

/** The machines with the same load level. */
interface Level {
  readonly machines: MachineSet;
  size: number;
  /** All earlier words are zero. This speeds up searches, because levels empty from the front. */
  firstWord: number;
}

function firstIn(
  level: Level,
  candidates: Uint32Array,
  accept: (rank: number) => boolean,
  without: readonly MachineSet[],
): number {
  const { words } = level.machines;
  while (words[level.firstWord] === 0) level.firstWord++;
  for (let i = level.firstWord; i < words.length; i++) {
    let bits = wordWithout(words[i]! & candidates[i]!, i, without);
    while (bits !== 0) {
      const rank = i * 32 + (31 - Math.clz32(bits & -bits));
      if (accept(rank)) return rank;
      bits &= bits - 1;
    }
  }
  return -1;
}
