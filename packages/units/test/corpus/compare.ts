import { type Assignment, loadUnit, parseUnitFile, parseUnitName } from "../../src/index.js";
import { type Assessment, ourAssessment, theirAssessment } from "../assessment.js";
import { dumpUnits } from "../debug-output/dump.js";
import { differingFacts } from "../debug-output/facts.js";
import type { CorpusFile } from "./gather.js";
import { verdictsOf } from "./verdicts.js";

export interface FileDifference {
  readonly origin: string;
  readonly name: string;
  readonly what: string;
  readonly ours: string;
  readonly theirs: string;
  /** For a verdict difference, the settings that only one side reports. Otherwise undefined. */
  readonly lines?: Readonly<Record<"ours" | "theirs", readonly (Assignment | undefined)[]>>;
}

export interface FileComparison {
  /** Number of units whose parsed settings were compared. */
  readonly facts: number;
  readonly differences: readonly FileDifference[];
}

/** Files per systemd-analyze call. */
const BATCH = 200;

/** Compares in batches. A batch never has two files with the same name. */
export function compareFiles(files: readonly CorpusFile[]): FileComparison {
  let facts = 0;
  const differences: FileDifference[] = [];
  for (const batch of batchesOf(files)) {
    differences.push(...compareVerdicts(batch));
    const found = compareFacts(batch);
    facts += found.facts;
    differences.push(...found.differences);
  }
  return { facts, differences };
}

/** Templates are checked as an instance. */
function batchesOf(files: readonly CorpusFile[]): Map<string, CorpusFile>[] {
  const batches: Map<string, CorpusFile>[] = [];
  for (const file of files) {
    const { isTemplate, prefix, type } = parseUnitName(file.name);
    const name = isTemplate ? `${prefix}@x.${type}` : file.name;
    let batch = batches.find((one) => one.size < BATCH && !one.has(name));
    if (batch === undefined) {
      batch = new Map();
      batches.push(batch);
    }
    batch.set(name, file);
  }
  return batches;
}

function textsOf(batch: ReadonlyMap<string, CorpusFile>): Map<string, string> {
  return new Map([...batch].map(([name, { text }]) => [name, text]));
}

function compareVerdicts(batch: ReadonlyMap<string, CorpusFile>): FileDifference[] {
  const verdicts = verdictsOf(textsOf(batch));
  const differences: FileDifference[] = [];
  for (const [name, { text, origin }] of batch) {
    const verdict = verdicts.get(name);
    if (verdict === undefined) continue;
    const theirs = theirAssessment(verdict);
    const ours = upTo(ourAssessment(name, text), theirs);
    if (JSON.stringify(ours) === JSON.stringify(theirs)) continue;
    const all = new Map(
      parseUnitFile(text).assignments.map((one) => [one.keySpan.start.line, one] as const),
    );
    const only = (some: Assessment, others: Assessment): (Assignment | undefined)[] =>
      some.lines.filter((line) => !others.lines.includes(line)).map((line) => all.get(line));
    differences.push({
      origin,
      name,
      what: "verdict",
      ours: JSON.stringify(ours),
      theirs: `${JSON.stringify(theirs)} ${verdict.messages.join(" | ")}`,
      lines: { ours: only(ours, theirs), theirs: only(theirs, ours) },
    });
  }
  return differences;
}

/** systemd reads no further than the first line that makes it refuse the unit. */
function upTo(ours: Assessment, theirs: Assessment): Assessment {
  if (!ours.refused || !theirs.refused) return ours;
  const last = theirs.lines.at(-1) ?? 0;
  return { ...ours, lines: ours.lines.filter((line) => line <= last) };
}

function compareFacts(batch: ReadonlyMap<string, CorpusFile>): FileComparison {
  const dumps = dumpUnits(textsOf(batch));
  const differences: FileDifference[] = [];
  let facts = 0;
  for (const [name, { text, origin }] of batch) {
    const { unit } = loadUnit(name, parseUnitFile(text));
    const dump = dumps.get(name);
    // Machine-dependent specifiers (%H, %t, …) cannot be resolved here.
    if (unit === undefined || dump === undefined || /%[^npiIjJNPfl%]/.test(text)) continue;
    facts++;
    for (const one of differingFacts(name, text, unit, dump)) {
      differences.push({ origin, name, ...one });
    }
  }
  return { facts, differences };
}
