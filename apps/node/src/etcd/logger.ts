import { messageOf } from "@flotilla/internal";
import type { DestinationStream, Logger } from "pino";
import { pino } from "pino";
import { isTrue, UsageError } from "./flags/spec.js";
import type { Flags } from "./flags/specs.js";
import { RotatedFile, type Rotation } from "./rotated-file.js";

/** The default size at which a log file is rotated. It is that of lumberjack, which etcd uses. */
const MEGABYTES = 100;
const LEVELS = ["debug", "info", "warn", "error", "panic", "fatal"];
const DESCRIPTORS: Readonly<Record<string, number>> = {
  default: 2,
  stderr: 2,
  stdout: 1,
  // Under systemd, stderr goes to the journal.
  "systemd/journal": 2,
};

/**
 * Creates the logger from etcd's `--log-level`, `--log-outputs`, `--log-format` and
 * `--enable-log-rotation`. Throws {@link UsageError}.
 */
export function loggerOf(flags: Flags): Logger {
  const level = isTrue(flags.debug) ? "debug" : (flags["log-level"] ?? "info");
  if (!LEVELS.includes(level)) throw new UsageError(`-log-level "${level}" is unknown`);
  const format = flags["log-format"] ?? "json";
  if (format !== "json" && format !== "console") {
    throw new UsageError(`-log-format must be json or console, not "${format}"`);
  }
  const outputs = outputsOf(flags);
  const rotation = rotationOf(flags);
  if (
    rotation !== null &&
    outputs.filter((output) => DESCRIPTORS[output] === undefined).length !== 1
  ) {
    throw new UsageError("-enable-log-rotation needs one file in -log-outputs");
  }
  return createLogger(level, outputs, { isConsole: format === "console", rotation });
}

/** Whether stderr is one of the log's outputs. */
export function logsToStderr(flags: Flags): boolean {
  return outputsOf(flags).some((output) => DESCRIPTORS[output] === 2);
}

function outputsOf(flags: Flags): readonly string[] {
  return (flags["log-outputs"] ?? flags["log-output"] ?? "default").split(",");
}

/** Returns null if rotation is off. Throws {@link UsageError}. */
function rotationOf(flags: Flags): Rotation | null {
  if (!isTrue(flags["enable-log-rotation"])) return null;
  const text = flags["log-rotation-config-json"] ?? "{}";
  const wrong = (what: string): UsageError => new UsageError(`-log-rotation-config-json: ${what}`);
  let given: Readonly<Record<string, unknown>>;
  try {
    given = Object(JSON.parse(text));
  } catch {
    throw wrong(`${text} is not valid JSON`);
  }
  const number = (name: string): number => {
    const value = given[name] ?? 0;
    if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
    throw wrong(`${name} must be an integer of 0 or more`);
  };
  for (const name of ["localtime", "compress"]) {
    if (given[name] === true) throw wrong(`${name} is not supported; remove it`);
  }
  const maxBytes = (number("maxsize") || MEGABYTES) * 1024 * 1024;
  return { maxBytes, maxDays: number("maxage"), maxBackups: number("maxbackups") };
}

export interface LogShape {
  /** Use etcd's `console` format instead of JSON. */
  readonly isConsole?: boolean;
  /** Applies to the outputs that are files. */
  readonly rotation?: Rotation | null;
}

/**
 * Creates a structured logger with etcd's field names. It writes synchronously, so no line is lost
 * at exit.
 */
export function createLogger(
  level: string,
  outputs: readonly string[] = ["default"],
  shape: LogShape = {},
): Logger {
  const streams = [...new Set(outputs.map((output) => DESCRIPTORS[output] ?? output))].map(
    (dest) => ({ level: "trace" as const, stream: destination(dest, shape) }),
  );
  return pino(
    {
      level: level === "panic" ? "fatal" : level,
      base: null,
      messageKey: "msg",
      formatters: { level: (label) => ({ level: label }) },
      timestamp: () => `,"ts":"${new Date().toISOString()}"`,
    },
    streams.length === 1 && streams[0] ? streams[0].stream : pino.multistream(streams),
  );
}

function destination(
  dest: number | string,
  { isConsole = false, rotation = null }: LogShape,
): DestinationStream {
  try {
    const stream =
      typeof dest === "string" && rotation !== null
        ? new RotatedFile(dest, rotation)
        : pino.destination({ dest, sync: true, append: true });
    return isConsole ? { write: (line) => void stream.write(consoleLine(line)) } : stream;
  } catch (error) {
    const why = messageOf(error);
    throw new UsageError(`-log-outputs: cannot write to ${dest}: ${why}`, { cause: error });
  }
}

function consoleLine(line: string): string {
  const { ts, level, msg, ...fields } = JSON.parse(line) as Readonly<Record<string, unknown>>;
  const more = Object.keys(fields).length === 0 ? [] : [JSON.stringify(fields)];
  return `${[ts, level, msg, ...more].join("\t")}\n`;
}
