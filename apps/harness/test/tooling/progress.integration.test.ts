import { chmodSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { takeOptions } from "../../../../scripts/test/options.mjs";
import { progressOf } from "../../../../scripts/test/progress.mjs";
import { keyOf, readSource } from "../../../../scripts/test/source.mjs";
import { temporaryDirectory } from "../support.js";
import { Checkout } from "./checkout.js";

const FILES = {
  "src/code.ts": "1",
  "docs/guide.md": "Guide",
  "docs/other.md": "Other",
  "apps/a/test/plain.test.ts": "// docs/guide.md describes this.",
  "apps/a/test/guide.test.ts": 'import { page } from "./page.js";',
  "apps/a/test/page.ts": 'export const page = read("../docs/guide.md");',
  "apps/a/test/links.test.ts": "files.filter((name) => /\\.md$/.test(name));",
  "apps/a/test/campaign.test.ts": 'import { byDepth } from "@flotilla/test-support/campaign";',
};
const TESTS = ["plain", "guide", "links", "campaign"];

function runOn({ directory }: Checkout, settings = {}) {
  return { source: readSource(directory), depth: "small", seed: 1, ...settings };
}

/** Returns the tests whose results a change makes invalid. */
function invalidatedBy(change: (checkout: Checkout) => void, settings = {}): string[] {
  const checkout = new Checkout(FILES);
  const keysOf = (run) => TESTS.map((name) => keyOf(`apps/a/test/${name}.test.ts`, run));
  const before = keysOf(runOn(checkout));
  change(checkout);
  const after = keysOf(runOn(checkout, settings));
  return TESTS.filter((_, index) => before[index] !== after[index]);
}

describe("a recorded result", () => {
  it.each([
    ["src/code.ts", TESTS],
    ["src/untracked.ts", TESTS],
    ["docs/guide.md", ["guide", "links"]],
    ["docs/other.md", ["links"]],
    ["full.log", []],
  ])("after a change of %s, is invalid for %j", (path, tests) => {
    expect(invalidatedBy((checkout) => checkout.write({ [path]: "new" }))).toEqual(tests);
  });

  it("is invalid after a file is deleted or becomes a program", () => {
    const code = ({ directory }: Checkout) => join(directory, "src/code.ts");
    expect(invalidatedBy((checkout) => rmSync(code(checkout)))).toEqual(TESTS);
    expect(invalidatedBy((checkout) => chmodSync(code(checkout), 0o755))).toEqual(TESTS);
  });

  it.each([{ depth: "full" }, { seed: 2 }])("with %j, is invalid only for a campaign", (other) => {
    expect(invalidatedBy(() => {}, other)).toEqual(["campaign"]);
  });

  it("stays valid when the tested changes are committed", () => {
    const checkout = new Checkout(FILES);
    checkout.write({ "src/added.ts": "2" });
    rmSync(join(checkout.directory, "src/code.ts"));
    const { hash } = readSource(checkout.directory);
    checkout.commit();
    expect(readSource(checkout.directory).hash).toBe(hash);
  });

  it("needs a git checkout", () => {
    expect(readSource(temporaryDirectory())).toBeUndefined();
  });
});

it.each([
  [["passed", "failed"], { outcome: "failed" }],
  [["failed", "passed"], { outcome: "passed", isRepeat: true }],
  [["failed", "skipped"], { outcome: "failed" }],
  [["passed", "skipped"], { outcome: "passed", isRepeat: false }],
  [["skipped"], { outcome: "skipped" }],
  [[], { outcome: "not run" }],
])("the outcomes %j amount to %j", (outcomes, expected) => {
  const path = "apps/a/test/plain.test.ts";
  const run = runOn(new Checkout(FILES));
  const entries = outcomes.map((outcome) => ({
    path,
    key: keyOf(path, run),
    outcome,
    retried: [],
  }));
  const ofOtherSource = { path, key: "source=other", outcome: "passed", retried: [] };
  expect(progressOf([path], [...entries, ofOtherSource], run)).toMatchObject([expected]);
});

describe("the options of a long run", () => {
  it("are kept from vitest, which gets the other arguments", () => {
    const args = [
      "volumes",
      "--depth",
      "full",
      "-t",
      "a title",
      "--resume",
      "--seed=7",
      "--bail=1",
    ];
    expect(takeOptions(args, "full")).toEqual({
      options: { resume: true, list: false, depth: "full", seed: "7" },
      others: ["volumes", "-t", "a title", "--bail=1"],
      problems: [],
    });
  });

  it.each([
    ["--depth=deep", "full"],
    ["--depth", "full"],
    ["--seed=-1", "full"],
    ["--resume=no", "full"],
    ["--resume", "cluster"],
    ["--base=main", "full"],
  ])("refuse %s in the mode %s", (argument, mode) => {
    expect(takeOptions([argument], mode).problems).toHaveLength(1);
  });
});
