/** A bit set of machines, indexed by rank (the position in ID order). */
export class MachineSet {
  readonly words: Uint32Array;

  constructor(machineCount: number) {
    this.words = new Uint32Array(Math.ceil(machineCount / 32));
  }

  has(rank: number): boolean {
    return (((this.words[rank >>> 5] ?? 0) >>> (rank & 31)) & 1) === 1;
  }

  add(rank: number): void {
    this.words[rank >>> 5]! |= 1 << (rank & 31);
  }

  delete(rank: number): void {
    this.words[rank >>> 5]! &= ~(1 << (rank & 31));
  }

  clear(): void {
    this.words.fill(0);
  }

  isEmpty(): boolean {
    for (let i = 0; i < this.words.length; i++) if (this.words[i] !== 0) return false;
    return true;
  }

  /** Returns true if this set is a subset of the union of `others`. */
  isCoveredBy(others: readonly MachineSet[]): boolean {
    for (let i = 0; i < this.words.length; i++) {
      if (wordWithout(this.words[i]!, i, others) !== 0) return false;
    }
    return true;
  }

  copyFrom(other: MachineSet): void {
    this.words.set(other.words);
  }

  /** Intersects this set with the other. */
  keepOnly(other: MachineSet): void {
    for (let i = 0; i < this.words.length; i++) this.words[i]! &= other.words[i]!;
  }

  addAll(other: MachineSet): void {
    for (let i = 0; i < this.words.length; i++) this.words[i]! |= other.words[i]!;
  }

  removeAll(other: MachineSet): void {
    for (let i = 0; i < this.words.length; i++) this.words[i]! &= ~other.words[i]!;
  }
}

/** Returns `word` without the bits that any of `sets` has in its word at `index`. */
export function wordWithout(word: number, index: number, sets: readonly MachineSet[]): number {
  let left = word;
  for (let i = 0; i < sets.length && left !== 0; i++) left &= ~sets[i]!.words[index]!;
  return left;
}
