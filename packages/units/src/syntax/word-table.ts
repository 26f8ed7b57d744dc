import { type CharacterCodes, ownCharacterCodes, viewOf } from "./character-codes.js";

const NON_ASCII = /[\u0080-\uffff]/;

/**
 * A hash table of known words, with linear probing. It looks up a range of a text without
 * allocating a substring. Non-ASCII words are never found, because their codes are ambiguous.
 */
export class WordTable {
  readonly #words: readonly string[];
  /** The hash slots. Each has a 1-based word number, or 0 if empty. */
  readonly #places: Uint16Array;
  readonly #mask: number;
  /** All words concatenated. `#starts` has each word's offset, followed by the total length. */
  readonly #codes: CharacterCodes;
  readonly #view: DataView;
  readonly #starts: Uint32Array;

  constructor(words: Iterable<string>) {
    this.#words = [...new Set(words)].filter((word) => !NON_ASCII.test(word));
    // A power of two, for a load factor below 25%.
    const size = 2 ** Math.ceil(Math.log2(this.#words.length * 4 + 1));
    this.#mask = size - 1;
    this.#places = new Uint16Array(size);
    this.#codes = ownCharacterCodes(this.#words.join(""));
    this.#view = viewOf(this.#codes);
    this.#starts = new Uint32Array(this.#words.length + 1);
    for (const [index, word] of this.#words.entries()) {
      const start = this.#starts[index]!;
      const end = start + word.length;
      this.#starts[index + 1] = end;
      let at = hash(this.#codes, start, end) & this.#mask;
      while (this.#places[at] !== 0) at = (at + 1) & this.#mask;
      this.#places[at] = index + 1;
    }
  }

  /** Returns the word with this 1-based number, or undefined for 0. */
  word(number: number): string | undefined {
    return number === 0 ? undefined : this.#words[number - 1];
  }

  has(codes: CharacterCodes, from: number, to: number): boolean {
    return this.number(codes, from, to) !== 0;
  }

  /** Returns the 1-based number of the word that is exactly [from, to), or 0 if it is unknown. */
  number(codes: CharacterCodes, from: number, to: number): number {
    const places = this.#places;
    const starts = this.#starts;
    const words = this.#codes;
    const view = this.#view;
    const text = viewOf(codes);
    const mask = this.#mask;
    const length = to - from;
    if (length <= 0) return 0;
    const last = length - 4;
    for (let place = hash(codes, from, to) & mask; ; place = (place + 1) & mask) {
      const number = places[place]!;
      if (number === 0) return 0;
      const start = starts[number - 1]!;
      if (starts[number]! - start !== length) continue;
      let at = 0;
      if (last < 0) {
        while (at < length && words[start + at] === codes[from + at]) at++;
        if (at === length) return number;
        continue;
      }
      // Compare four characters at a time. The last four may overlap the previous ones.
      while (at < last && view.getInt32(start + at) === text.getInt32(from + at)) at += 4;
      if (at >= last && view.getInt32(start + last) === text.getInt32(from + last)) return number;
    }
  }
}

/** Length and three characters tell nearly all keys apart. */
function hash(codes: CharacterCodes, from: number, to: number): number {
  const length = to - from;
  const middle = codes[from + (length >> 1)]!;
  return length * 17 + middle * 55 + codes[to - 1]! * 53 + codes[from]! * 29;
}
