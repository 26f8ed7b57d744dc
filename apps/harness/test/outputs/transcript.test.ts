// Judges the transcripts that the full tests of this folder record.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { WEEK } from "./week.js";

const COMMAND = /^\/srv\S*\$ .*\n/m;

/** Returns the output of each command in a transcript. */
function outputsIn(file: string): string[] {
  const transcript = readFileSync(join(import.meta.dirname, file), "utf8");
  return transcript.split(COMMAND).slice(1);
}

const flotilla = outputsIn("flotilla.txt");
const docker = outputsIn("docker.txt");
const shared = flotilla.filter((_, index) => !WEEK[index].isOwn);

it("has the output of every command", () => {
  expect([flotilla.length, shared.length]).toEqual([WEEK.length, docker.length]);
});

it.each([
  ["lines", /^.+$/gm],
  ["words", /\S+/g],
])("has at most twice as many %s as Docker's for the same commands", (_, pattern) => {
  const count = (outputs: string[]) => outputs.join("").match(pattern).length;
  expect(count(shared)).toBeLessThanOrEqual(2 * count(docker));
});

it("mentions no cluster, manager, unit or volume of a bind mount", () => {
  const forbidden = /\b(cluster|manager|unit)s?\b|\.service\b|@\d|\.bind\./i;
  const lines = flotilla.join("").split("\n");
  expect(lines.filter((line) => forbidden.test(line))).toEqual([]);
});

it("offers one step in each hint", () => {
  const hints = flotilla.join("").match(/hint: .*/g);
  expect(hints.filter((hint) => /;|, or /.test(hint))).toEqual([]);
});

it("repeats no line within a command", () => {
  for (const output of flotilla) {
    const lines = output.match(/^.+$/gm) ?? [];
    expect(lines).toEqual([...new Set(lines)]);
  }
});
