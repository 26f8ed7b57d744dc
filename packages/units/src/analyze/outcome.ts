import { UnitsError } from "../errors.js";

/** The output and exit code of a command. */
export interface Outcome {
  readonly stdout: string;
  readonly stderr: string;
  /** 0 on success, otherwise 1. */
  readonly exitCode: 0 | 1;
}

/** Returns the strerror(3) text that systemd prints for this error. */
export function errnoMessage(error: unknown): string {
  if (!UnitsError.is(error)) throw error;
  switch (error.code) {
    case "out-of-range":
      return "Numerical result out of range";
    case "too-many-values":
      return "No buffer space available";
    case "endless":
      return "Resource deadlock avoided";
    default:
      return "Invalid argument";
  }
}

/** Returns the result of `run`, or undefined if it throws a `UnitsError`. */
export function attempt<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (UnitsError.is(error)) return undefined;
    throw error;
  }
}

/**
 * Formats rows like systemd's headerless tables, with right-aligned names. As in systemd, values
 * shorter than the longest lose their trailing whitespace.
 */
export function alignedRows(rows: readonly (readonly [string, string])[]): string {
  const width = (text: string): number => [...text].length;
  const names = Math.max(...rows.map(([name]) => width(name)));
  const values = Math.max(...rows.map(([, value]) => width(value)));
  const shown = (value: string): string => (width(value) < values ? value.trimEnd() : value);
  return rows.map(([name, value]) => `${name.padStart(names)} ${shown(value)}\n`).join("");
}
