import { spawnSync } from "node:child_process";
import {
  analyzeCalendar,
  analyzeEscape,
  analyzeTimeSpan,
  type EscapeOptions,
} from "../../src/analyze/index.js";
import { parseTimestamp } from "../../src/index.js";
import { systemTimeZones } from "../../src/node/index.js";
import type { Samples } from "./generate.js";

/** The results of this package and systemd for one value. */
export interface Difference {
  readonly what: string;
  readonly input: string;
  readonly ours: string;
  readonly theirs: string;
}

export interface Comparison {
  readonly compared: number;
  readonly differences: readonly Difference[];
}

/** Maximum arguments per call. The tools set no limit, but the command line has one. */
const BATCH = 400;

interface ToolOutput {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number | null;
}

function environment(zone: string): NodeJS.ProcessEnv {
  return { PATH: process.env["PATH"], LC_ALL: "C.UTF-8", TZ: zone, SYSTEMD_COLORS: "0" };
}

function ask(tool: string, args: readonly string[], zone: string): ToolOutput {
  const { status, stdout, stderr, error } = spawnSync(tool, args, {
    encoding: "latin1",
    maxBuffer: 256 * 1024 * 1024,
    env: environment(zone),
  });
  if (error !== undefined) throw error;
  return { stdout, stderr, exitCode: status };
}

/** Decodes bytes as characters, because names can unescape to any bytes. */
function bytes(text: string | Uint8Array): string {
  return Buffer.from(text as string).toString("latin1");
}

function* batches<T>(all: readonly T[], size: number): Generator<readonly T[]> {
  for (let at = 0; at < all.length; at += size) yield all.slice(at, at + size);
}

/** Local zones with instants near their clock changes, and a plain one. */
const BASES: readonly (readonly [zone: string, base: string])[] = [
  ["UTC", "2024-02-28 23:59:59 UTC"],
  ["Europe/Berlin", "2025-03-29 12:00:00 UTC"],
  ["America/New_York", "2024-11-02 23:30:00 UTC"],
  ["Australia/Lord_Howe", "2024-04-05 00:00:00 UTC"],
  ["Asia/Kolkata", "2031-12-31 18:29:59 UTC"],
  ["Europe/Dublin", "2028-03-25 23:30:00 UTC"],
  ["America/Havana", "2026-03-07 20:00:00 UTC"],
  ["Pacific/Chatham", "2027-09-25 09:00:00 UTC"],
  ["CET-1CEST,M3.5.0,M10.5.0/3", "2025-10-25 12:00:00 UTC"],
  ["AAA0BBB,J60,J300/1:30", "2028-02-28 12:00:00 UTC"],
];

/** Expressions per call. Small enough that every zone is used several times. */
const CALENDAR_BATCH = 100;

/** Removes output that depends on the current time. */
const withoutNow = (text: string): string => text.replace(/^ *From now:.*\n/gm, "");

/** Matches the start of an error. An endless search is reported in two lines. */
const ERROR_START = /(?<!^Infinite .*\n)(?=^Failed |^Infinite )/m;

export function compareCalendars(texts: readonly string[]): Comparison {
  const differences: Difference[] = [];
  let turn = 0;
  for (const batch of batches(texts, CALENDAR_BATCH)) {
    const [zone, base] = BASES[turn++ % BASES.length]!;
    const args = ["calendar", "--iterations=4", `--base-time=${base}`, "--", ...batch];
    const output = ask("systemd-analyze", args, zone);
    const zones = systemTimeZones({ local: zone });
    const baseTime = parseTimestamp(base, { zones });
    const blocks = withoutNow(output.stdout).split(/^\n/m);
    const errors = new Map<string, string>();
    for (const message of output.stderr.split(ERROR_START)) {
      errors.set(/'(.*)': /s.exec(message)?.[1] ?? message, message);
    }
    for (const [index, text] of batch.entries()) {
      const one = analyzeCalendar([text], { iterations: 4, baseTime, zones });
      const ours = bytes(withoutNow(one.stdout) + one.stderr);
      const theirs = `${blocks[index] ?? ""}${errors.get(bytes(text)) ?? ""}`;
      if (ours !== theirs)
        differences.push({ what: `calendar in ${zone}`, input: text, ours, theirs });
    }
  }
  return { compared: texts.length, differences };
}

export function compareSpans(texts: readonly string[]): Comparison {
  const zones = systemTimeZones({ local: "UTC" });
  return inOrder("timespan", texts, ["systemd-analyze", "timespan"], (batch) => {
    const { stdout, stderr, exitCode } = analyzeTimeSpan(batch, { zones });
    return { stdout: bytes(stdout), stderr: bytes(stderr), exitCode };
  });
}

const ESCAPES: readonly (readonly [args: readonly string[], options: EscapeOptions])[] = [
  [[], {}],
  [["-p"], { path: true }],
  [["--suffix=mount", "-p"], { path: true, suffix: "mount" }],
  [["--template=foo@.service"], { template: "foo@.service" }],
  [["-u"], { unescape: true }],
  [["-u", "-p"], { unescape: true, path: true }],
  [["-u", "--instance"], { unescape: true, instance: true }],
  [["-u", "--template=foo@.service"], { unescape: true, template: "foo@.service" }],
  [["-m"], { mangle: true }],
];

/** Rotates through the escaping modes, one per name. */
export function compareNames(texts: readonly string[]): Comparison {
  const results = ESCAPES.map(([args, options], way) =>
    inOrder(
      `escape ${args.join(" ")}`,
      texts.filter((_, index) => index % ESCAPES.length === way),
      ["systemd-escape", ...args],
      (batch) => {
        const { stdout, stderr, exitCode } = analyzeEscape(batch, options);
        return { stdout: bytes(stdout), stderr: bytes(stderr), exitCode };
      },
    ),
  );
  return {
    compared: results.reduce((sum, one) => sum + one.compared, 0),
    differences: results.flatMap((one) => one.differences),
  };
}

/**
 * Compares with a tool that stops at the first invalid value. Values that we accept run in
 * batches, which are bisected on a difference. Values that we reject run individually.
 */
function inOrder(
  what: string,
  texts: readonly string[],
  [tool = "", ...args]: readonly string[],
  ours: (batch: readonly string[]) => ToolOutput,
): Comparison {
  const differences: Difference[] = [];
  const check = (input: string, mine: ToolOutput, yours: ToolOutput): boolean => {
    const [left, right] = [JSON.stringify(mine), JSON.stringify(yours)];
    if (left === right) return true;
    if (input !== "") differences.push({ what, input, ours: left, theirs: right });
    return false;
  };
  const look = (batch: readonly string[]): void => {
    const yours = ask(tool, [...args, "--", ...batch], "UTC");
    if (check(batch.length === 1 ? batch[0]! : "", ours(batch), yours) || batch.length < 2) return;
    const middle = batch.length >> 1;
    look(batch.slice(0, middle));
    look(batch.slice(middle));
  };
  const right = texts.filter((text) => ours([text]).exitCode === 0);
  const wrong = texts.filter((text) => ours([text]).exitCode !== 0);
  for (const batch of batches(right, BATCH)) look(batch);
  const answers = runOnEach(tool, args, wrong);
  for (const [index, text] of wrong.entries()) {
    const { stdout, stderr, exitCode } = ours([text]);
    check(text, { stdout: stdout + stderr, stderr: "", exitCode }, answers[index]!);
  }
  return { compared: texts.length, differences };
}

/** Loops in the shell, which spawns processes much faster than Node does. */
const EACH = `while IFS= read -r -d '' one; do "$@" -- "$one" 2>&1; printf '\\0%s\\0' $?; done`;

/** Runs the tool on each text separately. `stdout` also contains stderr. */
function runOnEach(tool: string, args: readonly string[], texts: readonly string[]): ToolOutput[] {
  const { stdout, error } = spawnSync("bash", ["-c", EACH, "each", tool, ...args], {
    encoding: "latin1",
    input: Buffer.from(texts.map((text) => `${text}\0`).join("")).toString("latin1"),
    maxBuffer: 256 * 1024 * 1024,
    env: environment("UTC"),
  });
  if (error !== undefined) throw error;
  const parts = stdout.split("\0");
  return texts.map((_, index) => ({
    stdout: parts[2 * index] ?? "",
    stderr: "",
    exitCode: Number(parts[2 * index + 1]),
  }));
}

export function compareAll({ calendars, spans, names }: Samples): Comparison {
  const results = [compareCalendars(calendars), compareSpans(spans), compareNames(names)];
  return {
    compared: results.reduce((sum, one) => sum + one.compared, 0),
    differences: results.flatMap((one) => one.differences),
  };
}
