import { closeSync, constants, openSync, writeSync } from "node:fs";
import type { StandardSettings } from "./standard-settings.js";

/** A line of the journal, as other places get it. */
export interface CopiedLine {
  readonly stream: "stdout" | "stderr";
  readonly identifier: string;
  readonly pid: number;
  readonly priority: number;
  readonly message: string;
}

interface Place {
  readonly path: string;
  /** What journald lets through by default (journald.conf(5), "MaxLevelKMsg="); 5 is `notice`, 6 `info`. */
  readonly priorityMax: number;
  readonly format: (line: CopiedLine) => string;
}

/** syslog's number for services. */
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

/** Nobody waits for a terminal that is stopped: it misses the line. */
const FLAGS = constants.O_WRONLY | constants.O_NOCTTY | constants.O_NONBLOCK;

/** Brings what a service prints to the kernel's log and the console, too (`kmsg`, `journal+console`). */
export class OutputCopies {
  readonly #places: Readonly<Record<CopiedLine["stream"], readonly Place[]>>;
  readonly #log: (message: string) => void;
  readonly #missing = new Set<Place>();

  /** `log`: hears once of a place that is not to be written to. */
  constructor({ output, error }: StandardSettings, log: (message: string) => void) {
    this.#places = { stdout: placesOf(output), stderr: placesOf(error) };
    this.#log = log;
  }

  write(line: CopiedLine): void {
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
    // The kernel shows none before its end.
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
