// `main.mjs MODE [ARGUMENT…]` is `npm test` and the commands of the other tiers. It runs tests and prints a summary.
// turbo runs and caches the quick tier, one task for each workspace. The other tiers depend on the machine's programs,
// which no cache key covers. They run in one vitest, as does a selection of files. Every tier adds to the record.
import { join } from "node:path";
import { hasHistory, releasedBuild } from "../releases.mjs";
import { root } from "../run.mjs";
import { failedSteps, step, turbo } from "../steps.mjs";
import { cleanUpWhenInterrupted } from "./interruption.mjs";
import { takeOptions } from "./options.mjs";
import { planRun } from "./plan.mjs";
import { describeProgress, progressOf } from "./progress.mjs";
import { readRecord, recordResults, trimRecord } from "./record.mjs";
import { readReports, removeReports } from "./reports.mjs";
import { selectTests } from "./selection.mjs";
import { announceRun, describeRun } from "./settings.mjs";
import { requiredButMissing } from "./skipped.mjs";
import { readSource } from "./source.mjs";
import { printSummary } from "./summary.mjs";

const TURBO_OPTION = /^(--filter|-F|--affected|--force)(=|$)/;

const [command, ...allArgs] = process.argv.slice(2);
const { options, others: args, problems: optionProblems } = takeOptions(allArgs, command);
if (optionProblems.length > 0) refuse(optionProblems);
// `test:affected` is a selection from the full tier.
const mode = command === "affected" ? "full" : command;
const isQuick = mode === "test";
const isFull = mode === "full";
const turboOption = args.find((argument) => TURBO_OPTION.test(argument));
const isForTurbo = isQuick && (args.length === 0 || turboOption !== undefined);
if (turboOption !== undefined && !isQuick) {
  refuse([`only npm test takes ${turboOption}\nhint: name a folder, such as packages/scheduler`]);
}
const { files, notRun, problems } = selectTests(isForTurbo ? [] : args, mode);
if (problems.length > 0) refuse(problems);

const run = describeRun(options);
const isRecorded = run.whyUnrecorded === undefined;
if (options.resume && !isRecorded) {
  refuse([`cannot resume, because ${run.whyUnrecorded}\nhint: run the tests without --resume`]);
}
const plan = isFull ? planRun(command, args, options, run) : undefined;
if (plan?.problem !== undefined) refuse([plan.problem]);

if (options.list) printPlan();
else await runTests();

function refuse(reasons) {
  for (const reason of reasons) console.error(`error: ${reason}`);
  process.exit(1);
}

function printPlan() {
  for (const note of plan.notes) console.error(`… ${note}`);
  for (const path of plan.paths) console.log(path);
}

async function runTests() {
  Object.assign(process.env, { TEST_DEPTH: run.depth, TEST_SEED: String(run.seed) });
  if (isRecorded) process.env.TEST_SOURCE = run.source.hash;
  removeReports();
  if (isRecorded) trimRecord();
  if (isForTurbo) await runInTurbo();
  else if (isFull) await runPlan();
  else await runInVitest([...files, ...args], files.length === 0);
  process.exit(summarize() ? 0 : 1);
}

async function runInTurbo() {
  await step("build and tests", turbo("test", "--continue=dependencies-successful", ...args));
  // The reports also cover the workspaces that came from turbo's cache.
  if (isRecorded && !hasSourceChanged()) recordResults(readReports().files, run);
}

async function runPlan() {
  announceRun(run);
  for (const note of plan.notes) console.log(`… ${note}`);
  // Without a file, vitest would run all.
  if (plan.isEmpty) return;
  const paths = plan.paths.map((path) => join(root, path));
  const isWide = files.length === 0;
  const needsRelease = isWide && plan.paths.some((path) => path.includes("/compatibility/"));
  await runInVitest([...paths, ...plan.others], needsRelease);
}

async function runInVitest(vitestArgs, needsRelease) {
  // Of the quick tests, only the harness's run built programs. Only the full tier reads declarations.
  const needsBuild = !isQuick || files.length === 0 || files.some((f) => f.includes("/harness/"));
  const builds = isFull ? ["build:js", "build:types"] : ["build:js"];
  if (needsBuild && !(await step("build", turbo(...builds)))) return;
  if (!isQuick) {
    const installer = ["/bin/sh", "scripts/install-test-tools.sh"];
    await step("test programs", isFull ? [...installer, "--full"] : installer);
  }
  // A test builds the release itself if it is missing, but beside other tests that can use up its time limit.
  if (hasHistory && ["cluster", "full"].includes(mode) && needsRelease) {
    await step("the last release", () => releasedBuild());
  }
  const reporter = `./scripts/test/${isRecorded ? "recorder" : "reporter"}.mjs`;
  const reporters = ["--reporter=default", `--reporter=${reporter}`];
  cleanUpWhenInterrupted();
  await step("tests", ["vitest", "run", `--mode=${mode}`, ...reporters, ...vitestArgs]);
}

/** Prints the summary, and returns whether this run has succeeded. */
function summarize() {
  const hasGoal = isFull && isRecorded && plan.goal.length > 0;
  const progress = hasGoal ? progressOf(plan.goal, readRecord(), run) : undefined;
  const timed = progress?.filter(({ seconds }) => seconds !== undefined);
  const { passed, failed, skipped } = printSummary(readReports(), notRun, timed);
  if (hasGoal) printProgress(progress);

  const missing = skipped > 0 && !isQuick ? requiredButMissing(root, isFull) : [];
  if (missing.length > 0) {
    console.log(
      `FAILED: tests were skipped, and these could not be installed: ${missing.join(", ")}`,
    );
    console.log("hint: the step `test programs` above has the cause");
  }
  if (failedSteps.length > 0) console.log(`Failed steps, see above: ${failedSteps.join("; ")}`);
  // A change may rightly affect no test, and a resumed run may have nothing left, or only skipped tests.
  const mayLackTests = turboOption !== undefined || options.resume || plan?.isEmpty;
  const lacksTests = passed + failed === 0 && !mayLackTests;
  if (lacksTests) console.log("FAILED: no test ran");
  console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
  return failedSteps.length + missing.length + failed === 0 && !lacksTests;
}

function printProgress(progress) {
  const noun = command === "affected" ? "affected file" : "file";
  for (const line of describeProgress(progress, run, noun)) console.log(line);
  if (hasSourceChanged()) {
    console.log(
      "warning: the source has changed during this run, so later results were not recorded",
    );
  }
}

function hasSourceChanged() {
  return readSource().hash !== run.source.hash;
}
