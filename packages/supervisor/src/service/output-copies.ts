import { closeSync, constants, openSync, writeSync } from "node:fs";
import type { StandardSettings } from "./standard-settings.js";

/** A journal line to copy to the kernel log or console. */
export interface CopiedLine {
  readonly stream: "stdout" | "stderr";
  readonly identifier: string;
  readonly pid: number;
  readonly priority: number;
  readonly message: string;
}

interface Place {
  readonly path: string;
  /** journald's default limit (journald.conf(5), "MaxLevelKMsg="); 5 is `notice`, 6 `info`. */
  readonly priorityMax: number;
  readonly format: (line: CopiedLine) => string;
}

/** syslog's `daemon` facility. */
const DAEMON = 3 << 3;

const KERNEL: Place = {
  path: "/dev/kmsg",
  priorityMax: 5,
  format: (line) => `<${DAEMON + line.priority}>${textOf(line)}`,
};
const CONSOLE: Place = {
  path: "/dev/console",
  priorityMax: 6,
  format: textOf,
};

/** The kernel's log refuses longer entries. */
const BYTES_MAX = 1000;

/** Non-blocking, so that a stopped terminal drops the line instead of blocking. */
const FLAGS = constants.O_WRONLY | constants.O_NOCTTY | constants.O_NONBLOCK;

/** Copies a service's output to the kernel log and the console (`kmsg`, `journal+console`). */
export class OutputCopies {
  readonly #places: Readonly<Record<CopiedLine["stream"], readonly Place[]>>;
  readonly #log: (message: string) => void;
  readonly #missing = new Set<Place>();

  /** `log` is called once for each destination that cannot be written. */
  constructor({ output, error }: StandardSettings, log: (message: string) => void) {
    this.#places = { stdout: placesOf(output), stderr: placesOf(error) };
    this.#log = log;
  }

  write(origin: Omit<CopiedLine, "message">, messages: readonly string[]): void {
    if (this.#places[origin.stream].length === 0) return;
    for (const message of messages) this.#copy({ ...origin, message });
  }

  #copy(line: CopiedLine): void {
    for (const place of this.#places[line.stream]) {
      if (line.priority > place.priorityMax || this.#missing.has(place)) continue;
      try {
        writeTo(place.path, place.format(line));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === "EAGAIN") continue;
        this.#missing.add(place);
        this.#log(`Output goes only to the journal: ${(error as Error).message}`);
      }
    }
  }
}

function writeTo(path: string, text: string): void {
  const file = openSync(path, FLAGS);
  try {
    // The kernel shows a line only once it is terminated.
    writeSync(file, Buffer.concat([Buffer.from(text).subarray(0, BYTES_MAX), Buffer.from("\n")]));
  } finally {
    closeSync(file);
  }
}

function placesOf(setting: string): readonly Place[] {
  return [
    ...(setting.startsWith("kmsg") ? [KERNEL] : []),
    ...(setting.endsWith("+console") ? [CONSOLE] : []),
  ];
}

function textOf({ identifier, pid, message }: CopiedLine): string {
  return `${identifier}[${pid}]: ${message}`;
}
