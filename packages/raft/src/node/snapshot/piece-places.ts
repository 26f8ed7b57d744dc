import { PIECE_HEAD, padded } from "./pieces.js";

/** Locates a piece: `offset` in the file, and `position` and `length` in the state. */
export interface PiecePlace {
  readonly offset: number;
  readonly position: number;
  readonly length: number;
}

/** Maps positions in the state to offsets in the snapshot file, using 16 bytes per piece. */
export class PiecePlaces {
  readonly #positions: number[] = [];
  readonly #offsets: number[] = [];
  #position = 0;
  #offset = 0;

  /** `headLength` is the size of the header piece, which contains no state. */
  constructor(headLength: number) {
    this.#offset = PIECE_HEAD + padded(headLength);
  }

  /** Records the next piece, which has `length` bytes of state. */
  add(length: number): void {
    this.#positions.push(this.#position);
    this.#offsets.push(this.#offset);
    this.#position += length;
    this.#offset += PIECE_HEAD + padded(length);
  }

  /** The piece that holds a byte of the state; undefined beyond its end. */
  find(position: number): PiecePlace | undefined {
    if (position < 0 || position >= this.#position) return undefined;
    let [low, high] = [0, this.#positions.length];
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if (this.#positions[middle]! <= position) low = middle;
      else high = middle;
    }
    const begin = this.#positions[low]!;
    const length = (this.#positions[low + 1] ?? this.#position) - begin;
    return { offset: this.#offsets[low]!, position: begin, length };
  }
}
