import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ETCD } from "../cluster/executables.js";
import { EXPECTED_FAILURES, EXPECTED_SKIPS } from "./expected-outcomes.js";
import { EtcdSuite, missingTools, type TestOutcome } from "./suite.js";

/**
 * `npm run etcd-e2e -w @flotilla/harness [-- FILTER]`: runs etcd's end-to-end suite, one test at a
 * time, against this repository's `etcd` command or the program in ETCD. FILTER is a regular
 * expression for test names. Exits with 1 if an unlisted test fails or is skipped, or if a listed
 * one passes.
 *
 * Many tests time out after about a second, which is too short on a loaded machine. Unexpected
 * failures are therefore retried once at the end, unless there are more than {@link AGAIN_MAX}.
 */
const AGAIN_MAX = 40;
const missing = missingTools();
if (missing.length > 0) {
  console.error(`etcd's suite needs Debian's ${missing.join(", ")}: apt-get install them`);
  process.exit(2);
}
const filter = new RegExp(process.argv[2] ?? ".");
const directory = await mkdtemp(join(tmpdir(), "flotilla-etcd-e2e-"));
try {
  console.log("compiling etcd's suite (about a minute)");
  const suite = await EtcdSuite.build(directory, process.env["ETCD"] ?? ETCD);
  const names = (await suite.list()).filter((name) => filter.test(name));
  const outcomes = new Map<string, TestOutcome>();
  const run = async (name: string): Promise<void> => {
    const outcome = await suite.run(name);
    outcomes.set(name, outcome);
    print(outcome);
  };
  for (const name of names) await run(name);
  const again = names.filter((name) => isUnexpectedFailure(outcomes.get(name)));
  if (again.length > 0 && again.length <= AGAIN_MAX) {
    console.log(`once more, what failed and is not listed: ${again.length}`);
    for (const name of again) await run(name);
  }
  const second = again.filter((name) => outcomes.get(name)?.result === "pass");
  process.exitCode = summarize([...outcomes.values()], second) ? 0 : 1;
} finally {
  await rm(directory, { recursive: true, force: true });
}

function expectedOf(name: string): TestOutcome["result"] {
  if (Object.hasOwn(EXPECTED_FAILURES, name)) return "fail";
  return Object.hasOwn(EXPECTED_SKIPS, name) ? "skip" : "pass";
}

function isExpected({ name, result }: TestOutcome): boolean {
  return result === expectedOf(name);
}

function isUnexpectedFailure(outcome: TestOutcome | undefined): boolean {
  return outcome?.result === "fail" && !isExpected(outcome);
}

function print(outcome: TestOutcome): void {
  const { name, result, durationMs, output } = outcome;
  const reason = EXPECTED_FAILURES[name] ?? EXPECTED_SKIPS[name];
  const note = reason === undefined ? "" : ` (expected to ${expectedOf(name)}: ${reason})`;
  console.log(`${result} ${name} ${(durationMs / 1000).toFixed(1)} s${note}`);
  if (result !== "pass" && reason === undefined) console.log(output.replace(/^/gm, "    "));
}

/** Prints a summary, and returns true if all outcomes were as expected. */
function summarize(outcomes: readonly TestOutcome[], second: readonly string[]): boolean {
  const count = (result: TestOutcome["result"]): number =>
    outcomes.filter((outcome) => outcome.result === result).length;
  console.log(
    `${outcomes.length} tests: ${count("pass")} pass, ${count("fail")} fail, ${count("skip")} skip`,
  );
  if (second.length > 0) console.log(`passed only the second time: ${second.join(", ")}`);
  const unexpected = outcomes.filter((outcome) => !isExpected(outcome));
  for (const { name, result } of unexpected) {
    console.log(
      result === "pass" ? `passes now, unlist it: ${name}` : `not listed: ${result} ${name}`,
    );
  }
  return unexpected.length === 0;
}
