import { lastUpTo } from "./line-index.js";
import type { AssignmentPlace } from "./tree.js";

/** Text joined from continuation lines, with a mapping to file offsets. */
export class JoinedText {
  text = "";
  /** The start of each piece, in the joined text and in the file. */
  #indexes: number[] = [];
  #offsets: number[] = [];

  /** Appends part of the file. A trailing continuation backslash becomes a space. */
  add(file: string, from: number, to: number, continues: boolean): void {
    this.#indexes.push(this.text.length);
    this.#offsets.push(from);
    this.text += continues ? `${file.slice(from, to - 1)} ` : file.slice(from, to);
  }

  slice(from: number, to: number): JoinedText {
    const part = new JoinedText();
    part.text = this.text.slice(from, to);
    part.#indexes = this.#indexes.map((index) => index - from);
    part.#offsets = this.#offsets;
    return part;
  }

  /** Returns the file offset of the character at an index. */
  offsetOf(index: number): number {
    const piece = lastUpTo(this.#indexes, index);
    return this.#offsets[piece]! + (index - this.#indexes[piece]!);
  }

  /** Returns the file offset at which the text before an index ends. */
  endOf(index: number): number {
    return index === 0 ? this.offsetOf(0) : this.offsetOf(index - 1) + 1;
  }

  /** Converts the offsets of an assignment in this text to file offsets. */
  placeInFile(found: AssignmentPlace): AssignmentPlace {
    const { keyStart, keyEnd, valueStart, valueEnd } = found;
    return {
      ...found,
      keyStart: this.offsetOf(keyStart),
      keyEnd: this.endOf(keyEnd),
      valueStart: valueStart < valueEnd ? this.offsetOf(valueStart) : this.endOf(valueStart),
      valueEnd: this.endOf(valueEnd),
    };
  }
}
