import type { UnitSettings } from "../settings/unit-settings.js";

const CONSOLE = "/dev/console";

/** The effective StandardInput=, StandardOutput= and StandardError=, with defaults applied. */
export interface StandardSettings {
  readonly input: string;
  readonly output: string;
  /** Equal to `output` if inherited. */
  readonly error: string;
}

export function standardSettings(settings: UnitSettings): StandardSettings {
  const last = (key: string, name: string): string | undefined => {
    const value = settings.typed<string>("Service", [key]).at(-1);
    return value === "fd" || value === "fd:" ? `fd:${name}` : value;
  };
  const input = last("StandardInput", "stdin") ?? (inputData(settings) ? "data" : "null");
  const isTwoWay = /^(?:tty|socket$|fd:)/.test(input);
  const wanted = last("StandardOutput", "stdout") ?? "inherit";
  // Output cannot inherit a read-only input, so it goes to the journal.
  const output = wanted === "inherit" && !isTwoWay ? "journal" : wanted;
  const error = last("StandardError", "stderr") ?? "inherit";
  return { input, output, error: error === "inherit" ? output : error };
}

/** Returns the content of StandardInputText= and StandardInputData=, if any. */
export function inputData(settings: UnitSettings): Buffer | undefined {
  const lines = settings.typed<readonly string[]>("Service", ["StandardInputText"]).flat();
  const data = settings.typed<readonly string[]>("Service", ["StandardInputData"]).flat();
  if (lines.length + data.length === 0) return undefined;
  return Buffer.concat([
    ...lines.map((line) => Buffer.from(`${line}\n`)),
    ...data.map((text) => Buffer.from(text, "base64")),
  ]);
}

/** Returns the terminal that `tty` refers to. */
export function terminalOf(settings: UnitSettings): string {
  return settings.last("Service", "TTYPath") ?? CONSOLE;
}
