import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { KNOWN_NAMES } from "../keys/known-names.js";
import { PARSE_UNIT_FILE_OPTIONS } from "../known-options.js";
import type { Diagnostic, Position } from "../types.js";
import {
  BEYOND,
  type CharacterCodes,
  characterCodes,
  ownCharacterCodes,
} from "./character-codes.js";
import {
  BACKSLASH,
  BRACKET,
  CLOSING_BRACKET,
  CR,
  EQUALS,
  HASH,
  LF,
  NUL,
  SEMICOLON,
  SPACE,
  TAB,
} from "./characters.js";
import { JoinedText } from "./joined-text.js";
import { LineIndex, skipLineEnd } from "./line-index.js";
import {
  BROKEN_CONTINUATION,
  LONE_SURROGATE,
  MISSING_EQUALS,
  MISSING_KEY,
  NO_SECTION,
  NOT_UTF8,
  type Problem,
  REPLACED,
  TOO_LONG,
} from "./problems.js";
import {
  AssignmentNode,
  type Section,
  SectionNode,
  type SyntaxNode,
  type UnitFile,
} from "./tree.js";

/** systemd's maximum length of a physical or joined line, in bytes. */
export const LINE_BYTES_MAX: number = 1024 * 1024;

/** The `X-` sections whose syntax is checked. Problems in other `X-` sections are not reported. */
const OUR_SECTIONS: ReadonlySet<string> = new Set(["X-Fleet", "X-Flotilla", "X-Health"]);

const BYTE_ORDER_MARK = 0xfeff;

/**
 * Parses a unit file losslessly, as systemd 252 does (`config_parse`, systemd.syntax(7)). Never
 * throws: problems are in `diagnostics`.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Service]\nExecStart=/bin/true\n", { file: "a.service" });
 * file.values("Service", "ExecStart"); // ["/bin/true"]
 * ```
 */
export function parseUnitFile(text: string, options: { file?: string } = {}): UnitFile {
  warnOfUnknownOptions("parseUnitFile", options, PARSE_UNIT_FILE_OPTIONS);
  return new Parser(text, options.file ?? "").parse();
}

/**
 * Returns the file's exact text.
 *
 * @example
 * ```ts
 * serializeUnitFile(parseUnitFile("[Unit] \n# a")); // "[Unit] \n# a"
 * ```
 */
export function serializeUnitFile(file: UnitFile): string {
  let text = "";
  for (const node of file.nodes) text += file.text.slice(node.start, node.end);
  return text;
}

const REPLACEMENT_CHARACTER = 0xfffd;
const BAD_CHARACTER =
  /[\ufffd]|[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/;

/** Stores only the nodes. Sections and assignments are derived from them lazily. */
export class ParsedFile implements UnitFile {
  readonly file: string;
  readonly text: string;
  readonly nodes: readonly SyntaxNode[];
  readonly diagnostics: readonly Diagnostic[];
  readonly #lines: LineIndex;
  #sections: readonly Section[] | undefined;
  #assignments: readonly AssignmentNode[] | undefined;

  constructor(
    file: string,
    lines: LineIndex,
    nodes: readonly SyntaxNode[],
    diagnostics: readonly Diagnostic[],
  ) {
    this.file = file;
    this.text = lines.text;
    this.nodes = nodes;
    this.diagnostics = diagnostics;
    this.#lines = lines;
  }

  get sections(): readonly Section[] {
    this.#sections ??= sectionsOf(this.nodes);
    return this.#sections;
  }

  get assignments(): readonly AssignmentNode[] {
    this.#assignments ??= this.nodes.filter((node) => node.kind === "assignment");
    return this.#assignments;
  }

  position(offset: number): Position {
    return this.#lines.position(offset);
  }

  values(section: string, key: string): readonly string[] {
    return this.assignments
      .filter((one) => one.key === key && one.section === section)
      .map(({ value }) => value);
  }
}

function sectionsOf(nodes: readonly SyntaxNode[]): readonly Section[] {
  const sections: (Section & { readonly assignments: AssignmentNode[] })[] = [];
  for (const node of nodes) {
    if (node.kind === "section") {
      sections.push({ name: node.name, span: node.span, assignments: [] });
    } else if (node.kind === "assignment") {
      // Assignments before the first header are parsed as invalid nodes, so a section exists.
      sections.at(-1)!.assignments.push(node);
    }
  }
  return sections;
}

/** Matches the start of a UTF-16 file whose byte order mark was replaced as invalid UTF-8. */
const UTF16 = /^[\udfff\ufffd]{2}(?:\0[^\0]|[^\0]\0)/;

/** A single pass over the character codes. It slices the text only for unknown names. */
class Parser {
  readonly #file: string;
  readonly #text: string;
  readonly #codes: CharacterCodes;
  readonly #lines: LineIndex;
  readonly #nodes: SyntaxNode[] = [];
  readonly #diagnostics: Diagnostic[] = [];
  /**
   * True if the text has CR or NUL. Otherwise `indexOf` finds line ends, much faster than a loop.
   */
  readonly #hasOtherEnds: boolean;
  /** The start offsets of the current node and of the next. */
  #start = 0;
  #next = 0;
  /** The current line, if it was joined from several. Offsets then refer to the joined text. */
  #joined: JoinedText | undefined;
  #section: string | undefined;
  /** Suppresses diagnostics after an invalid header or in a custom `X-` section. */
  #quiet = false;

  constructor(text: string, file: string) {
    this.#file = file;
    this.#text = text;
    this.#codes = characterCodes(text);
    this.#lines = new LineIndex(text);
    this.#hasOtherEnds = text.includes("\r") || text.includes("\0");
  }

  parse(): UnitFile {
    if (this.#codes[0] === BEYOND && UTF16.test(this.#text)) {
      this.#next = this.#text.length;
      this.#ignore(NOT_UTF8, 0, 1);
    } else {
      while (this.#next < this.#text.length) this.#readNode();
      this.#checkEncoding();
    }
    return new ParsedFile(this.#file, this.#lines, this.#nodes, this.#diagnostics);
  }

  #readNode(): void {
    const start = this.#next;
    this.#start = start;
    const codes = this.#codes;
    const end = this.#readLine();
    const code = codes[start]!;
    // Fast path: most lines need no trimming and have no continuation.
    if (start < end && code > HASH && code < BEYOND && code !== SEMICOLON) {
      const last = codes[end - 1]!;
      if (last > SPACE && last !== BACKSLASH) {
        this.#readTrimmed(this.#text, codes, start, end);
        return;
      }
    }
    const first = skipBlanks(codes, start, end);
    if ((first < end && isComment(codes[first]!)) || this.#isMarkedComment(first, end)) {
      this.#nodes.push({ kind: "comment", start, end: this.#next });
    } else if (isContinued(codes, first, end)) {
      this.#joined = this.#join(end);
      const { text } = this.#joined;
      this.#readSetting(text, ownCharacterCodes(text), 0, text.length);
      this.#joined = undefined;
    } else {
      this.#readSetting(this.#text, codes, this.#hasMark(first) ? 1 : first, end);
    }
  }

  /** Advances to the next line and returns the end of the current one. */
  #readLine(): number {
    const text = this.#text;
    const start = this.#next;
    const found = this.#hasOtherEnds ? findLineEnd(text, start) : text.indexOf("\n", start);
    const end = found === -1 ? text.length : found;
    this.#next = this.#hasOtherEnds ? skipLineEnd(text, end) : Math.min(end + 1, text.length);
    const isLong = end - start > LINE_BYTES_MAX / 3;
    if (isLong && utf8Length(text.slice(start, end)) >= LINE_BYTES_MAX) {
      this.#reportLength(start, end);
    }
    return end;
  }

  /** True at a leading byte order mark. systemd skips it, but only after checking for a comment. */
  #hasMark(first: number): boolean {
    return first === 0 && this.#codes[0] === BEYOND && this.#text.charCodeAt(0) === BYTE_ORDER_MARK;
  }

  /** systemd ignores a comment after the mark too, but a backslash continues it. */
  #isMarkedComment(start: number, end: number): boolean {
    if (!this.#hasMark(start)) return false;
    const first = skipBlanks(this.#codes, 1, end);
    return first < end && isComment(this.#codes[first]!) && !isContinued(this.#codes, first, end);
  }

  /**
   * Joins the line ending at `firstEnd` with its continuation lines, skipping comments among them.
   */
  #join(firstEnd: number): JoinedText {
    const text = this.#text;
    const start = this.#hasMark(this.#start) ? 1 : this.#start;
    const joined = new JoinedText();
    joined.add(text, start, firstEnd, true);
    let bytes = utf8Length(text.slice(start, firstEnd));
    for (let continues = true; continues && this.#next < text.length;) {
      const from = this.#next;
      const end = this.#readLine();
      const first = skipBlanks(this.#codes, from, end);
      if (first < end && isComment(this.#codes[first]!)) continue;
      continues = isContinued(this.#codes, from, end);
      joined.add(text, from, end, continues);
      bytes += utf8Length(text.slice(from, end));
      if (bytes > LINE_BYTES_MAX) this.#reportLength(this.#start, end);
    }
    return joined;
  }

  /** Reads a header or assignment, from the file's text or from a joined line. */
  #readSetting(text: string, codes: CharacterCodes, from: number, to: number): void {
    const first = skipBlanks(codes, from, to);
    const last = skipBlanksBack(codes, first, to);
    if (first === last) {
      this.#nodes.push({ kind: "blank", start: this.#start, end: this.#next });
      return;
    }
    if (last < to && isContinued(codes, first, last) && this.#section !== undefined) {
      this.#report(BROKEN_CONTINUATION, last - 1, to);
    }
    this.#readTrimmed(text, codes, first, last);
  }

  /** Like `#readSetting`, for an already trimmed range. */
  #readTrimmed(text: string, codes: CharacterCodes, first: number, last: number): void {
    if (codes[first] === BRACKET) {
      this.#readHeader(text, codes, first, last);
      return;
    }
    let equals = first;
    while (equals < last && codes[equals] !== EQUALS) equals++;
    const section = this.#section;
    if (equals === first) this.#ignore(MISSING_KEY, first, last);
    else if (section === undefined) this.#ignore(NO_SECTION, first, last);
    else if (equals === last) this.#ignore(MISSING_EQUALS, first, last);
    else {
      const keyEnd = skipBlanksBack(codes, first, equals);
      const valueStart = skipBlanks(codes, equals + 1, last);
      const number = KNOWN_NAMES.number(codes, first, keyEnd);
      const key = KNOWN_NAMES.word(number) ?? text.slice(first, keyEnd);
      const start = this.#start;
      const end = this.#next;
      const joined = this.#joined;
      const lines = this.#lines;
      // Two separate literals, so the engine can avoid allocating the one only the constructor
      // sees.
      if (joined === undefined) {
        const place = { start, end, keyStart: first, keyEnd, valueStart, valueEnd: last };
        this.#nodes.push(new AssignmentNode(lines, section, key, number, place, undefined));
      } else {
        const found = { start, end, keyStart: first, keyEnd, valueStart, valueEnd: last };
        const value = joined.slice(valueStart, last);
        const inFile = joined.placeInFile(found);
        this.#nodes.push(new AssignmentNode(lines, section, key, number, inFile, value));
      }
    }
  }

  #readHeader(text: string, codes: CharacterCodes, first: number, last: number): void {
    const number = KNOWN_NAMES.number(codes, first + 1, last - 1);
    const name = KNOWN_NAMES.word(number) ?? text.slice(first + 1, last - 1);
    const isClosed = codes[last - 1] === CLOSING_BRACKET;
    if (isClosed && (number !== 0 || isSafeName(name))) {
      this.#section = name;
      this.#quiet = name.startsWith("X-") && !OUR_SECTIONS.has(name);
      const from = this.#joined?.offsetOf(first) ?? first;
      const to = this.#joined?.endOf(last) ?? last;
      this.#nodes.push(new SectionNode(this.#lines, name, this.#start, this.#next, from, to));
      return;
    }
    const line = JSON.stringify(text.slice(first, last));
    const fault = isClosed
      ? "has quotes, backslashes or control characters"
      : `does not end in "]"`;
    this.#quiet = false;
    const message = `The section header ${line} ${fault}.`;
    const hint = "Write a section header as [Name], alone on its line.";
    this.#ignore({ code: "bad-section-header", severity: "error", message, hint }, first, last);
    this.#section = undefined;
    this.#quiet = true;
  }

  /** Records the line as invalid and reports why. */
  #ignore(problem: Problem, from: number, to: number): void {
    this.#nodes.push({ kind: "invalid", start: this.#start, end: this.#next });
    this.#report(problem, from, to);
  }

  #reportLength(start: number, end: number): void {
    if (this.#diagnostics.some(({ code }) => code === TOO_LONG.code)) return;
    this.#reportProblem(TOO_LONG, start, end);
  }

  /**
   * Reports lone surrogates, which have no UTF-8 form, and U+FFFD, which replaces invalid bytes.
   */
  #checkEncoding(): void {
    if (!BAD_CHARACTER.test(this.#text)) return;
    for (const node of this.#nodes) {
      if (node.kind === "comment" || node.kind === "blank") continue;
      const at = this.#text.slice(node.start, node.end).search(BAD_CHARACTER);
      if (at === -1) continue;
      const offset = node.start + at;
      const isLone = this.#text.charCodeAt(offset) !== REPLACEMENT_CHARACTER;
      this.#reportProblem(isLone ? LONE_SURROGATE : REPLACED, offset, offset + 1);
    }
  }

  /** Reports a problem in the current line, unless diagnostics are suppressed. */
  #report(problem: Problem, from: number, to: number): void {
    if (this.#quiet) return;
    const joined = this.#joined;
    if (joined === undefined) this.#reportProblem(problem, from, to);
    else this.#reportProblem(problem, joined.offsetOf(from), joined.endOf(to));
  }

  #reportProblem(problem: Problem, start: number, end: number): void {
    const span = this.#lines.span(start, end);
    this.#diagnostics.push({ ...problem, file: this.#file, span });
  }
}

function findLineEnd(text: string, from: number): number {
  for (let at = from; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === LF || code === CR || code === NUL) return at;
  }
  return -1;
}

function isComment(code: number): boolean {
  return code === HASH || code === SEMICOLON;
}

function isBlank(code: number): boolean {
  return code === SPACE || code === TAB || code === LF || code === CR;
}

function skipBlanks(codes: CharacterCodes, from: number, to: number): number {
  if (from < to && codes[from]! > SPACE) return from;
  let at = from;
  while (at < to && isBlank(codes[at]!)) at++;
  return at;
}

/** Skips whitespace backwards from `to`. */
function skipBlanksBack(codes: CharacterCodes, from: number, to: number): number {
  if (from < to && codes[to - 1]! > SPACE) return to;
  let at = to;
  while (at > from && isBlank(codes[at - 1]!)) at--;
  return at;
}

/** True for an odd number of backslashes at the end. */
function isContinued(codes: CharacterCodes, from: number, to: number): boolean {
  let at = to;
  while (at > from && codes[at - 1] === BACKSLASH) at--;
  return (to - at) % 2 === 1;
}

/** systemd's string_is_safe(): no control characters, quotes or backslashes. */
function isSafeName(name: string): boolean {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is refused
  return !/[\x00-\x1f\x7f"'\\]/.test(name);
}

function utf8Length(text: string): number {
  let bytes = text.length;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code >= 0x800) bytes += code >= 0xd800 && code <= 0xdfff ? 1 : 2;
    else if (code >= 0x80) bytes += 1;
  }
  return bytes;
}
