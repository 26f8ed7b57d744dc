import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { commandOf, tierOf } from "./tiers.mjs";

/** The argument of skipIf, runIf or skip, which may contain one level of parentheses. */
const CONDITION = /\b(skipIf|runIf|skip)\(\s*((?:[^()]|\([^()]*\))+?)\s*(?:,\s*\(\) => \{\})?\)/g;
const VERBS = { skipIf: "skipped if", runIf: "runs only if", skip: "skipped:" };

/** One entry per file with skipped tests: their number, the first title, and the file's conditions. */
export function describeSkipped(root, files) {
  const lines = files.flatMap(({ path, skipped }) => {
    if (skipped.length === 0) return [];
    const source = readFileSync(`${root}/${path}`, "utf8");
    const conditions = [...source.matchAll(CONDITION)].map(
      ([, kind, text]) => `${VERBS[kind]} ${expand(text, source).replaceAll(/\s+/g, " ")}`,
    );
    return [
      `  ${path}: ${skipped.length}, such as "${skipped[0].slice(0, 100)}"`,
      ...[...new Set(conditions)].map((condition) => `      ${condition}`),
    ];
  });
  return lines.length === 0 ? [] : ["Skipped tests:", ...lines, ...describeMachine(root)];
}

/**
 * Returns the programs whose absence fails a run in which a test was skipped. These are the ones that
 * root on Debian installs. Those from conda-forge count only if micromamba is installed.
 */
export function requiredButMissing(root, isFull, env = process.env) {
  const args = [`${root}/scripts/install-test-tools.sh`, "--check", ...(isFull ? ["--full"] : [])];
  return spawnSync("/bin/sh", args, { encoding: "utf8", env }).stdout.split("\n").filter(Boolean);
}

/** One line for each tier that did not run. */
export function describeOtherTiers(notRun) {
  return ["quick", "integration", "cluster", "full", "vm"].flatMap((tier) => {
    const count = notRun.filter((path) => tierOf(path) === tier).length;
    if (count === 0) return [];
    return `Not run: ${count} test ${count === 1 ? "file" : "files"} of \`${commandOf(tier)}\``;
  });
}

/** Replaces a condition that is only a constant's name with its one-line definition. */
function expand(condition, source) {
  if (!/^\w+$/.test(condition)) return condition;
  return new RegExp(`^const ${condition} = (.+);$`, "m").exec(source)?.[1] ?? condition;
}

/** The usual causes that apply to this machine. */
function describeMachine(root) {
  const output = (script, option) =>
    spawnSync("sh", [`${root}/scripts/${script}`, option], { encoding: "utf8" }).stdout.trim();
  const missing = output("install-test-tools.sh", "--list");
  const missingData = output("fetch-conformance.sh", "--missing").replaceAll("\n", ", ");
  return [
    spawnSync("unshare", ["--mount", "true"]).status !== 0 &&
      "Tests of containers, networks and mounts need root with the right to create namespaces.",
    missing !== "" && `Debian packages that tests need are missing: ${missing}`,
    missingData !== "" &&
      `Third-party test data is missing (${missingData}): run \`npm run conformance:fetch\`.`,
  ].filter(Boolean);
}
