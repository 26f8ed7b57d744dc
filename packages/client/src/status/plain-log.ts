import type { JournalEvent, JournalLine } from "../api/units.js";

/** Docker's logs have no line for a normal start or stop. */
const ROUTINE: readonly (JournalEvent | undefined)[] = [
  "starting",
  "started",
  "stopping",
  "stopped",
  "completed",
  "restarting",
  "progress",
];

/** Other lines that concern only the supervisor's jobs. */
const BOOKKEEPING = /^(Queued \w+ job|Adopted from|Not restarting: |Start request repeated)/;

/** The ways in which the supervisor reports the end of a run, and the plain words for each. */
const ENDINGS: readonly (readonly [RegExp, (...parts: string[]) => string])[] = [
  [/^Main process exited, code=exited, status=(\d+)/, (code) => `exited with code ${code}`],
  [
    /^Main process exited, code=\w+, status=(\d+)\/(\w+)/,
    (number, name) => `exited with code ${128 + Number(number)} (SIG${name})`,
  ],
  [/^Failed at step EXEC running (.*)/s, (cause) => `cannot run ${cause}`],
  [/^Failed at step \w+ running .*?: (.*)/s, (cause) => `cannot start: ${cause}`],
  [/^Failed to prepare: (.*)/s, (cause) => `cannot start: ${cause}`],
  [/^(?:Stopping|State '[\w-]+') timed out/, () => "did not stop in time, and is killed"],
  [/^Failed with result 'start-limit-hit'/, () => "has used up its restart attempts"],
  [/^Failed with result '([\w-]+)'/, (result) => `has failed: ${result}`],
  [/^Failed to start /, () => "cannot start"],
];

/** These only sum up the lines before them. */
const SUMMARY = /^Failed (with result '(?!start-limit-hit)|to start )/;

/**
 * Puts a container's journal in the words of Docker's users. The supervisor reports a crash as systemd
 * does, in up to seven lines; this leaves one. A program's own lines pass unchanged.
 *
 * @example
 * ```ts
 * const plain = new PlainLog();
 * for await (const line of cluster.journal("shop-web@1.service")) {
 *   const shown = plain.next(line);
 *   if (shown) console.log(shown.message); // …, "exited with code 1"
 * }
 * ```
 */
export class PlainLog {
  /** The containers whose current run is being stopped, or has had its last line. */
  readonly #phases = new Map<string, "stopping" | "ended">();

  /** Returns a line as it is to be shown, or undefined to leave it out. Pass each container's lines in order. */
  next(line: JournalLine): JournalLine | undefined {
    if (line.source !== "supervisor") return line;
    const { event, message, machine, unit } = line;
    const container = `${machine} ${unit}`;

    if (event === "starting" || event === "started") this.#phases.delete(container);
    if (event === "stopping" && !this.#phases.has(container))
      this.#phases.set(container, "stopping");
    if (ROUTINE.includes(event) || BOOKKEEPING.test(message)) return undefined;

    const ending = endingOf(message);
    if (ending === undefined) return line;

    const phase = this.#phases.get(container);
    this.#phases.set(container, "ended");
    const isExit = event === "crashed" || event === "terminated";
    if (phase === "ended" && (isExit || SUMMARY.test(message))) return undefined;
    const wasAskedFor = phase === "stopping" && /^exited with code 143\b/.test(ending);
    return wasAskedFor ? undefined : { ...line, message: ending };
  }
}

function endingOf(message: string): string | undefined {
  for (const [pattern, describe] of ENDINGS) {
    const match = pattern.exec(message);
    if (match !== null) return describe(...match.slice(1));
  }
  return undefined;
}
