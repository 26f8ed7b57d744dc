import type { Environment } from "../global-options.js";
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

/** The progress line that is currently displayed. */
let shown: Progress | undefined;

/**
 * Erases the progress line. Call it before other terminal output, which would otherwise be appended
 * to that line.
 */
export function clearProgress(): void {
  shown?.clear();
}

/**
 * A status line that is redrawn in place during a wait. It prints nothing unless the stream is a
 * terminal.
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
    this.#stream.write(`\r\x1b[K${`${bar} ${printable(text)}`.slice(0, room)}${time}`);
    shown = this;
  }

  /** Erases the line, so that other output can be printed before the next `show`. */
  clear(): void {
    if (shown !== this) return;
    this.#stream.write("\r\x1b[K");
    shown = undefined;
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
