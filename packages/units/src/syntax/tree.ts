import type { Assignment, Diagnostic, Position, Span } from "../types.js";
import type { JoinedText } from "./joined-text.js";
import type { LineIndex } from "./line-index.js";

/**
 * A run of whole physical lines. Concatenating a file's nodes gives its text.
 *
 * - `blank`: only whitespace
 * - `comment`: begins with `#` or `;`
 * - `section`: `[Name]`
 * - `assignment`: `Key=value` in a section, with its continuation lines and the comments among them
 * - `invalid`: a line that systemd rejects or ignores; a diagnostic gives the reason
 */
export type SyntaxNode = BlankNode | SectionNode | AssignmentNode;

/** A line that carries no setting. `start` and `end` are offsets, the line end included. */
export interface BlankNode {
  readonly kind: "blank" | "comment" | "invalid";
  readonly start: number;
  readonly end: number;
}

/** A section header. `end` is after the line ending; the span covers only `[Name]`. */
export class SectionNode {
  readonly kind = "section" as const;
  readonly name: string;
  readonly start: number;
  readonly end: number;
  readonly #lines: LineIndex;
  readonly #from: number;
  readonly #to: number;

  constructor(
    lines: LineIndex,
    name: string,
    start: number,
    end: number,
    from: number,
    to: number,
  ) {
    this.name = name;
    this.start = start;
    this.end = end;
    this.#lines = lines;
    this.#from = from;
    this.#to = to;
  }

  get span(): Span {
    return this.#lines.span(this.#from, this.#to);
  }
}

/** A header and its assignments. A name can occur several times; systemd merges such sections. */
export interface Section {
  readonly name: string;
  readonly span: Span;
  readonly assignments: readonly AssignmentNode[];
}

/** The offsets of an assignment: of the whole node with its line ends, of the key, of the value. */
export interface AssignmentPlace {
  readonly start: number;
  readonly end: number;
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly valueStart: number;
  readonly valueEnd: number;
}

/** An {@link Assignment} that knows its place in the tree. Spans are computed when asked for. */
export class AssignmentNode implements Assignment, AssignmentPlace {
  readonly kind = "assignment" as const;
  readonly section: string;
  readonly key: string;
  /** The key's index among the known names, or 0. Faster to look up than the name. */
  readonly keyNumber: number;
  readonly start: number;
  readonly end: number;
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly valueStart: number;
  readonly valueEnd: number;
  readonly #lines: LineIndex;
  readonly #joined: JoinedText | undefined;

  /** `joined` is the value where it was joined from several lines. */
  constructor(
    lines: LineIndex,
    section: string,
    key: string,
    keyNumber: number,
    place: AssignmentPlace,
    joined: JoinedText | undefined,
  ) {
    this.section = section;
    this.key = key;
    this.keyNumber = keyNumber;
    this.start = place.start;
    this.end = place.end;
    this.keyStart = place.keyStart;
    this.keyEnd = place.keyEnd;
    this.valueStart = place.valueStart;
    this.valueEnd = place.valueEnd;
    this.#lines = lines;
    this.#joined = joined;
  }

  /** The text after the `=`, with continuation lines joined. Computed on first use. */
  get value(): string {
    return this.#joined?.text ?? this.#lines.text.slice(this.valueStart, this.valueEnd);
  }

  get isEmpty(): boolean {
    return this.isJoined ? this.value === "" : this.valueStart === this.valueEnd;
  }

  /** True if the value was joined from several lines. */
  get isJoined(): boolean {
    return this.#joined !== undefined;
  }

  get keySpan(): Span {
    return this.#lines.span(this.keyStart, this.keyEnd);
  }

  get valueSpan(): Span {
    return this.#lines.span(this.valueStart, this.valueEnd);
  }

  /** Returns the file position of the character at `index` in the joined value. */
  positionInValue(index: number): Position {
    return this.#lines.position(this.#offsetInValue(index));
  }

  /** The span of `length` characters of the joined value from `index` on. */
  spanInValue(index: number, length: number): Span {
    const start = this.#offsetInValue(index);
    const end = length === 0 ? start : this.#offsetInValue(index + length - 1) + 1;
    return this.#lines.span(start, end);
  }

  #offsetInValue(index: number): number {
    return this.#joined?.offsetOf(index) ?? this.valueStart + index;
  }
}

/** A losslessly parsed unit file, from `parseUnitFile`. Edits return a new one. */
export interface UnitFile {
  /** The name that diagnostics carry; "" when none was given. */
  readonly file: string;
  /** The exact text. */
  readonly text: string;
  /** Every line of the text, in order. */
  readonly nodes: readonly SyntaxNode[];
  /** The sections, in order. */
  readonly sections: readonly Section[];
  /** All assignments that are inside a section, in order. */
  readonly assignments: readonly AssignmentNode[];
  /** Syntax problems. `loadUnit` reports semantic ones. */
  readonly diagnostics: readonly Diagnostic[];
  /** Offset (UTF-16 units) to line and column. */
  position(offset: number): Position;
  /** Returns a key's raw values in order, including empty ones. Names are case-sensitive. */
  values(section: string, key: string): readonly string[];
}
