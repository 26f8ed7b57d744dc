// The record of results across runs. Each line is the result of one test file, in JSON. It has no absolute path, so
// it can be copied to another machine, or appended to that machine's record.
import {
  appendFileSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../run.mjs";
import { keyOf } from "./source.mjs";

export const RECORD = "reports/record.jsonl";
/** The results of about twenty runs of all files. */
const RESULTS_MAX = 20_000;

const FILE = join(root, RECORD);

/** Appends the results of a run's files to the record, and syncs it. Those without an outcome are left out. */
export function recordResults(results, run) {
  const lines = results
    .filter(({ outcome }) => outcome !== undefined)
    .map((result) => JSON.stringify(entryOf(result, run)));
  // The newline comes first, so that a line which a crash has cut off does not spoil the next.
  const text = lines.map((line) => `\n${line}`).join("");
  mkdirSync(dirname(FILE), { recursive: true });
  appendFileSync(FILE, text, { flush: true });
  syncFolder();
}

/** Returns the recorded results, oldest first. */
export function readRecord() {
  if (!existsSync(FILE)) return [];
  const entries = readFileSync(FILE, "utf8").split("\n").flatMap(parseLine);
  return entries.sort((a, b) => Date.parse(a.endedAt) - Date.parse(b.endedAt));
}

/** Forgets the oldest results if the record has too many. */
export function trimRecord() {
  const entries = readRecord();
  if (entries.length <= RESULTS_MAX) return;
  const lines = entries.slice(-RESULTS_MAX / 2).map((entry) => JSON.stringify(entry));
  writeFileSync(`${FILE}.new`, lines.join("\n"), { flush: true });
  renameSync(`${FILE}.new`, FILE);
  syncFolder();
}

function entryOf(result, run) {
  const withoutRoot = (title) => title.replaceAll(root, "");
  return {
    path: result.path,
    key: keyOf(result.path, run),
    outcome: result.outcome,
    endedAt: result.endedAt,
    seconds: Math.round(result.seconds),
    cpuSeconds: Math.round(result.cpuSeconds),
    skipped: result.skipped.map(withoutRoot),
    retried: result.retried.map(withoutRoot),
  };
}

function parseLine(line) {
  try {
    return [JSON.parse(line)];
  } catch {
    // The line is empty or was cut off. Its file runs again.
    return [];
  }
}

function syncFolder() {
  const descriptor = openSync(dirname(FILE), "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
