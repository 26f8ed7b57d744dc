import { existsSync } from "node:fs";
import { join } from "node:path";
import { conformanceFolder, NO_CONFORMANCE_DATA } from "@flotilla/test-support/conformance";
import { describe, expect, it } from "vitest";
import { findScripts, runScript, scriptName } from "./runner.js";

function runAll(folder: string): void {
  const scripts = findScripts(folder);
  it.each(scripts.map((path) => [scriptName(folder, path), path]))("%s", (_, path) => {
    const { commands, mismatches } = runScript(path);
    expect(commands).toBeGreaterThan(0);
    const faults = mismatches.map(({ line, command, diff }) => `line ${line}: ${command}\n${diff}`);
    expect(faults).toEqual([]);
  });
}

describe("transcripts of etcd-io/raft", () => {
  const folder = conformanceFolder("raft");
  if (existsSync(folder)) runAll(folder);
  else it.skip(NO_CONFORMANCE_DATA);
});

describe("own scripts, with what etcd-io/raft answered to them", () => {
  runAll(join(import.meta.dirname, "own"));
});
