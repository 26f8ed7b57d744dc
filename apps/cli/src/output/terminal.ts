import type { Environment } from "../options/global-options.js";
import { printable } from "./printable.js";

const CODES = { green: 32, red: 31, yellow: 33, grey: 90, whiteOnBlack: "97;40" } as const;

/** Gives text a colour, or leaves it as it is. */
export type Paint = (colour: keyof typeof CODES, text: string) => string;

/**
 * Returns a function that colours text only on a terminal, and only if NO_COLOR is not set
 * (no-color.org).
 */
export function painter(stream: { readonly isTTY?: boolean }, environment: Environment): Paint {
  const plain = !stream.isTTY || Boolean(environment["NO_COLOR"]) || environment["TERM"] === "dumb";
  return (colour, text) => (plain ? text : `\x1b[${CODES[colour]}m${text}\x1b[0m`);
}

/** The rows of the progress bars that are active, from the top. */
const rows = new Map<Progress, string>();
/** The rows that are on the screen. The cursor is at the end of the last one. */
let drawn: { readonly stream: NodeJS.WriteStream; readonly count: number } | undefined;
/** The stream on which other output has begun a line, which a row would overwrite. */
let midLine: NodeJS.WriteStream | undefined;

/**
 * Erases the progress rows until one of them changes. Call it before other terminal output, which would
 * otherwise be appended to the last row.
 */
export function clearProgress(): void {
  drawn?.stream.write(erasure());
  drawn = undefined;
}

function erasure(): string {
  return `\r\x1b[K${"\x1b[A\x1b[K".repeat((drawn?.count ?? 1) - 1)}`;
}

function drawRows(stream: NodeJS.WriteStream): void {
  if (rows.size === 0 || !stream.isTTY || midLine === stream) return;
  // Rows that have scrolled off the screen could not be erased.
  const visible = [...rows.values()].slice(0, Math.max(1, (stream.rows || Infinity) - 1));
  stream.write(`${erasure()}${visible.join("\n")}`);
  drawn = { stream, count: visible.length };
}

/**
 * A status line that is redrawn in place during a wait. Concurrent ones get a row each. It prints nothing
 * unless the stream is a terminal.
 */
export class Progress implements Disposable {
  readonly #stream: NodeJS.WriteStream;
  readonly #start: number = performance.now();

  constructor(stream: NodeJS.WriteStream) {
    this.#stream = stream;
  }

  /**
   * Draws the text with a progress bar. `share` is from 0 to 1; without it, the bar is
   * indeterminate.
   */
  show(text: string, share?: number): void {
    if (!this.#stream.isTTY) return;
    const passed = performance.now() - this.#start;
    const bar = share === undefined ? movingBar(passed) : barOf(share);
    const time = ` (${Math.round(passed / 1_000)} s)`;
    // Truncate, because a wrapped line could not be overwritten.
    const room = Math.max(0, this.#stream.columns - 1 - time.length);
    rows.set(this, `${`${bar} ${printable(text)}`.slice(0, room)}${time}`);
    drawRows(this.#stream);
  }

  /** Prints text above the rows. They stay hidden while it leaves a line unfinished. */
  print(text: string): void {
    clearProgress();
    this.#stream.write(text);
    midLine = text.endsWith("\n") ? undefined : this.#stream;
    drawRows(this.#stream);
  }

  /** Prints a whole line above the rows, also if other output has left one unfinished. */
  printLine(text: string): void {
    this.print(`${midLine === this.#stream ? "\n" : ""}${text}\n`);
  }

  /** Removes its row until the next `show`. */
  clear(): void {
    if (!rows.delete(this)) return;
    clearProgress();
    drawRows(this.#stream);
  }

  [Symbol.dispose](): void {
    this.clear();
  }
}

const BAR = 20;

function barOf(share: number): string {
  const full = Math.round(Math.min(1, Math.max(0, share)) * BAR);
  return `[${"#".repeat(full)}${"-".repeat(BAR - full)}]`;
}

/** The moving block of an indeterminate bar, and the duration of each step. */
const BLOCK = "###";
const STEP_MS = 100;

function movingBar(passedMs: number): string {
  const way = BAR - BLOCK.length;
  const step = Math.floor(passedMs / STEP_MS) % (2 * way);
  const at = step < way ? step : 2 * way - step;
  return `[${"-".repeat(at)}${BLOCK}${"-".repeat(way - at)}]`;
}
