/** The longest list to search linearly. A map holds more. */
const LISTED_MAX = 16;

/**
 * A sparse counter, indexed by machine number. Most counters have a count of one on a few machines.
 * A short list then touches less memory than a dense table, and a single entry needs no list.
 */
export class MachineCounts {
  /** The first entry, or -1. */
  #first = -1;
  /** The other entries. A machine appears once per count. */
  #more: number[] | undefined;
  /** Replaces `#first` and `#more` when the list grows too long. */
  #byNumber: Map<number, number> | undefined;

  get(machine: number): number {
    if (this.#byNumber !== undefined) return this.#byNumber.get(machine) ?? 0;
    let count = this.#first === machine ? 1 : 0;
    const more = this.#more;
    if (more === undefined) return count;
    for (let i = 0; i < more.length; i++) if (more[i] === machine) count++;
    return count;
  }

  add(machine: number, by: 1 | -1): void {
    if (this.#byNumber !== undefined) this.#addToMap(this.#byNumber, machine, by);
    else if (by === 1) this.#addToList(machine);
    else this.#dropFromList(machine);
  }

  #addToList(machine: number): void {
    if (this.#first < 0) this.#first = machine;
    else if (this.#more === undefined) this.#more = [machine];
    else if (this.#more.length < LISTED_MAX) this.#more.push(machine);
    else {
      const byNumber = new Map<number, number>();
      for (const each of [this.#first, ...this.#more, machine]) {
        byNumber.set(each, (byNumber.get(each) ?? 0) + 1);
      }
      this.#first = -1;
      this.#more = undefined;
      this.#byNumber = byNumber;
    }
  }

  #dropFromList(machine: number): void {
    const last = this.#more?.pop() ?? -1;
    if (this.#first === machine) this.#first = last;
    else if (last !== machine) this.#more![this.#more!.indexOf(machine)] = last;
  }

  #addToMap(byNumber: Map<number, number>, machine: number, by: 1 | -1): void {
    const after = (byNumber.get(machine) ?? 0) + by;
    if (after !== 0) byNumber.set(machine, after);
    else byNumber.delete(machine);
    if (byNumber.size === 0) this.#byNumber = undefined;
  }
}
