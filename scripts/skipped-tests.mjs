import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { relative } from "node:path";

/** The argument of skipIf, runIf or skip, which may contain one level of parentheses. */
const CONDITION = /\b(skipIf|runIf|skip)\(\s*((?:[^()]|\([^()]*\))+?)\s*(?:,\s*\(\) => \{\})?\)/g;
const VERBS = { skipIf: "skipped if", runIf: "runs only if", skip: "skipped:" };

/** One entry per file with skipped tests: their number, the first title, and the file's conditions. */
export function describeSkipped(root, reports) {
  const lines = reports
    .flatMap(({ testResults }) => testResults)
    .flatMap(({ name, assertionResults }) => {
      const skipped = assertionResults.filter(
        ({ status }) => !["passed", "failed"].includes(status),
      );
      if (skipped.length === 0) return [];
      const source = readFileSync(name, "utf8");
      const conditions = [...source.matchAll(CONDITION)].map(
        ([, kind, text]) => `${VERBS[kind]} ${expand(text, source).replaceAll(/\s+/g, " ")}`,
      );
      return [
        `  ${relative(root, name)}: ${skipped.length}, such as "${skipped[0].fullName.slice(0, 100)}"`,
        ...[...new Set(conditions)].map((condition) => `      ${condition}`),
      ];
    });
  return lines.length === 0 ? [] : ["Skipped tests:", ...lines, ...describeMachine(root)];
}

/** Replaces a condition that is only a constant's name with its one-line definition. */
function expand(condition, source) {
  if (!/^\w+$/.test(condition)) return condition;
  return new RegExp(`^const ${condition} = (.+);$`, "m").exec(source)?.[1] ?? condition;
}

/** The usual causes that apply to this machine. */
function describeMachine(root) {
  const script = `${root}/scripts/install-test-tools.sh`;
  const missing = spawnSync("sh", [script, "--list"], { encoding: "utf8" }).stdout.trim();
  return [
    process.getuid() !== 0 && "Not root: tests of containers, networks and mounts are skipped.",
    missing !== "" && `Debian packages that tests need are missing: ${missing}`,
    !existsSync(`${root}/../shared/conformance`) &&
      "../shared/conformance is missing: tests on third-party Raft and Compose data are skipped.",
  ].filter(Boolean);
}
