import { parseTimestamp, type TimeZones, UnitsError } from "@flotilla/units";
import {
  analyzeCalendar,
  analyzeEscape,
  analyzeTimeSpan,
  type EscapeOptions,
} from "@flotilla/units/analyze";
import { systemTimeZones } from "@flotilla/units/node";
import { Exit } from "../../errors.js";
import { isDataFormat, showData } from "../../output/output.js";
import { answerCalendar, answerEscape, answerTimeSpan } from "./analyze-json.js";
import { printError, printOut } from "./terminal.js";

export interface AnalyzeOptions {
  readonly output: string;
}

export interface CalendarOptions extends AnalyzeOptions {
  readonly iterations: string;
  readonly baseTime?: string;
}

interface Result {
  readonly stdout: string | Uint8Array;
  readonly stderr: string;
  readonly exitCode: 0 | 1;
}

async function say({ stdout, stderr, exitCode }: Result): Promise<void> {
  // Errors come first, as with systemd-escape, whose standard output is buffered.
  await printError(stderr);
  await printOut(stdout);
  if (exitCode !== 0) throw new Exit(exitCode);
}

/**
 * Analyzes each text in turn, so that errors appear next to their input. As in systemd's tools, the
 * separating empty line is printed only with the next output.
 */
async function sayEach(
  texts: readonly string[],
  analyze: (text: string) => Result,
  { keepGoing }: { readonly keepGoing: boolean },
): Promise<void> {
  let waiting = "";
  let failed = false;
  for (const [index, text] of texts.entries()) {
    const { stdout, stderr, exitCode } = analyze(text);
    await printError(stderr);
    if (stdout.length > 0) {
      await printOut(`${waiting}${stdout}`);
      waiting = "";
    }
    failed ||= exitCode !== 0;
    if (failed && !keepGoing) break;
    if (index < texts.length - 1) waiting += "\n";
  }
  await printOut(waiting);
  if (failed) throw new Exit(1);
}

/**
 * Prints JSON or YAML: one object per value, with the value under the key `asked`, and its result.
 */
async function sayData(
  output: string,
  asked: string,
  values: readonly string[],
  answer: (value: string) => object,
): Promise<void> {
  const answers = values.map((value) => ({ [asked]: value, ...answer(value) }));
  await printOut(await showData(answers, output));
  if (answers.some((one) => "error" in one)) throw new Exit(1);
}

function refuse(message: string): Promise<void> {
  return say({ stdout: "", stderr: `${message}\n`, exitCode: 1 });
}

function zonesOf(timeZone: string | undefined): TimeZones {
  // The C library treats an empty TZ as UTC, and an unset TZ as /etc/localtime.
  return systemTimeZones({ local: timeZone === "" ? "UTC" : timeZone });
}

/** `units calendar`: the equivalent of `systemd-analyze calendar`. */
export async function calendar(
  expressions: readonly string[],
  { iterations, baseTime, output }: CalendarOptions,
  timeZone: string | undefined,
): Promise<void> {
  const zones = zonesOf(timeZone);
  if (!/^\+?\d+$/.test(iterations) || Number(iterations) > 0xffff_ffff) {
    return refuse(`Failed to parse iterations: ${iterations}`);
  }
  const base = baseTime === undefined ? undefined : readBase(baseTime, zones);
  if (base === null) return refuse(`Failed to parse --base-time= parameter: ${baseTime}`);
  if (isDataFormat(output)) {
    const question = { after: base ?? Date.now() * 1000, iterations: Number(iterations), zones };
    return sayData(output, "expression", expressions, (one) => answerCalendar(one, question));
  }
  const from = base === undefined ? {} : { baseTime: base };
  const options = { ...from, iterations: Number(iterations), zones };
  return sayEach(expressions, (one) => analyzeCalendar([one], options), { keepGoing: true });
}

function readBase(text: string, zones: TimeZones): number | null {
  try {
    return parseTimestamp(text, { zones });
  } catch (error) {
    if (UnitsError.is(error)) return null;
    throw error;
  }
}

/** `units timespan`: the equivalent of `systemd-analyze timespan`. */
export function timespan(
  spans: readonly string[],
  { output }: AnalyzeOptions,
  timeZone: string | undefined,
): Promise<void> {
  if (isDataFormat(output)) return sayData(output, "span", spans, answerTimeSpan);
  const options = { zones: zonesOf(timeZone) };
  return sayEach(spans, (one) => analyzeTimeSpan([one], options), { keepGoing: false });
}

/** `units escape`: the equivalent of `systemd-escape`. */
export function escapeNames(
  names: readonly string[],
  { output, ...options }: EscapeOptions & AnalyzeOptions,
): Promise<void> {
  if (isDataFormat(output) && names.length > 0) {
    return sayData(output, "name", names, (name) => answerEscape(name, options));
  }
  return say(analyzeEscape(names, options));
}
