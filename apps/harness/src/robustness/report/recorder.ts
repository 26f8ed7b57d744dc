import { appendFileSync, writeFileSync } from "node:fs";
import { type Call, textOf } from "../check/history-checker.js";
import type { Violation } from "../check/violation.js";

/** Lines of history that are kept for a report. */
const KEPT_LINES = 20_000;
/** Violations after which more are only counted. */
const REPORTED_MAX = 10;

/** Counts outcomes, keeps the recent history, and prints violations as they are found. */
export class Recorder {
  readonly violations: Violation[] = [];
  readonly faults: Map<string, number> = new Map();
  ok = 0;
  failed = 0;
  unknown = 0;
  /** Longest time without any operation that succeeded, in milliseconds. */
  longestGapMs = 0;
  readonly #lines: string[] = [];
  #at = 0;
  #lastOk: number;
  readonly #now: () => number;
  readonly #log: (line: string) => void;
  readonly #onViolation: () => void;

  constructor(options: {
    readonly now: () => number;
    readonly log: (line: string) => void;
    readonly onViolation: () => void;
  }) {
    this.#now = options.now;
    this.#log = options.log;
    this.#onViolation = options.onViolation;
    this.#lastOk = options.now();
  }

  ended(call: Call): void {
    if (call.outcome === "ok") {
      this.ok++;
      const now = this.#now();
      this.longestGapMs = Math.max(this.longestGapMs, now - this.#lastOk);
      this.#lastOk = now;
    } else if (call.outcome === "unknown") this.unknown++;
    else this.failed++;
    this.#keep(() => `${call.calledAt.toFixed(1)}–${call.returnedAt.toFixed(1)} ${textOf(call)}`);
  }

  /** Records another event, such as a grant, a keep-alive or a fault. */
  note(line: string): void {
    this.#keep(() => `${this.#now().toFixed(1)} ${line}`);
  }

  fault(name: string, detail: string): void {
    this.faults.set(name, (this.faults.get(name) ?? 0) + 1);
    this.note(`FAULT ${name} ${detail}`);
  }

  violation(violation: Violation): void {
    this.violations.push(violation);
    this.note(`VIOLATION ${violation.guarantee}: ${violation.what}`);
    if (this.violations.length <= REPORTED_MAX) {
      this.#log(`VIOLATION ${violation.guarantee}: ${violation.what.slice(0, 2_000)}`);
    }
    this.#onViolation();
  }

  /** Writes the newest history, oldest line first. */
  save(path: string): void {
    const lines = [...this.#lines.slice(this.#at), ...this.#lines.slice(0, this.#at)];
    writeFileSync(path, "");
    for (let i = 0; i < lines.length; i += 1_000) {
      appendFileSync(path, `${lines.slice(i, i + 1_000).join("\n")}\n`);
    }
  }

  #keep(line: () => string): void {
    this.#lines[this.#at] = line();
    this.#at = (this.#at + 1) % KEPT_LINES;
  }
}
