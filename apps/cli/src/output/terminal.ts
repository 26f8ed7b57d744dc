import type { Environment } from "../global-options.js";
import { printable } from "./printable.js";

const CODES = { green: 32, red: 31, yellow: 33, grey: 90 } as const;

/** Gives text a colour, or leaves it as it is. */
export type Paint = (colour: keyof typeof CODES, text: string) => string;

/** Colours on a terminal alone, and not where NO_COLOR is set (no-color.org). */
export function painter(stream: { readonly isTTY?: boolean }, environment: Environment): Paint {
  const plain = !stream.isTTY || Boolean(environment["NO_COLOR"]) || environment["TERM"] === "dumb";
  return (colour, text) => (plain ? text : `\x1b[${CODES[colour]}m${text}\x1b[0m`);
}

/** The line that stands below all others now. */
let shown: Progress | undefined;

/** Before anything else is written to the terminal: it would go on where that line ends. */
export function clearProgress(): void {
  shown?.clear();
}

/** One line that is written over again while something is waited for; nothing but on a terminal. */
export class Progress implements Disposable {
  readonly #stream: NodeJS.WriteStream;
  readonly #start: number = performance.now();

  constructor(stream: NodeJS.WriteStream) {
    this.#stream = stream;
  }

  /** With a bar that is as full as the share, 0 to 1, that is done; where none is known something moves in it. */
  show(text: string, share?: number): void {
    if (!this.#stream.isTTY) return;
    const passed = performance.now() - this.#start;
    const bar = share === undefined ? movingBar(passed) : barOf(share);
    const time = ` (${Math.round(passed / 1_000)} s)`;
    // A line that is wrapped could not be written over.
    const room = Math.max(0, this.#stream.columns - 1 - time.length);
    this.#stream.write(`\r\x1b[K${`${bar} ${printable(text)}`.slice(0, room)}${time}`);
    shown = this;
  }

  /** Makes room for other lines; the next one is shown below them. */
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

/** What moves to and fro in a bar, and how long a step takes, milliseconds. */
const BLOCK = "###";
const STEP_MS = 100;

function movingBar(passedMs: number): string {
  const way = BAR - BLOCK.length;
  const step = Math.floor(passedMs / STEP_MS) % (2 * way);
  const at = step < way ? step : 2 * way - step;
  return `[${"-".repeat(at)}${BLOCK}${"-".repeat(way - at)}]`;
}
