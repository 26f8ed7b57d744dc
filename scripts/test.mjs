// `npm test`: builds, checks and tests all packages, then prints a summary. `--full` adds the `*.full.test.ts`
// files. Other arguments, such as --filter, go to turbo.
import { join } from "node:path";
import { root, run, runScript } from "./run.mjs";
import { clearReports, printSummary } from "./test-summary.mjs";

/** Its tests start real clusters, which wait a lot, so everything else runs concurrently with them. */
const HARNESS = "@flotilla/harness";
/** These tests saturate the CPUs or the disk and must lose no lease, so each runs alone. */
const EXCLUSIVE = ["test/units/floods.full.test.ts", "test/images/large-pull.full.test.ts"];
/** The lane that finishes first runs these tests of the harness, so that both lanes end at about the same time. */
const SHARED = ["test/units/", "test/access/", "test/secrets/", "test/readme.test.ts"];
const REPORTERS = ["default", "json", join(root, "scripts/failure-reporter.mjs")];

const isFull = process.argv.includes("--full");
const filter = process.argv.slice(2).filter((argument) => argument !== "--full");
const tier = isFull ? ["--mode=full"] : [];
const failedSteps = [];

async function step(what, command, env = {}) {
  const startedAt = performance.now();
  const isOk = await (typeof command === "string"
    ? runScript(what, command)
    : run(what, command, { optional: true, env }));
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  console.log(`… ${what}: ${isOk ? "done" : "FAILED"} after ${seconds} s`);
  if (!isOk) failedSteps.push(what);
}

// --only, because restoring a cached build would rewrite files that running tests are loading.
const turbo = (...args) => ["turbo", "run", "--only", "--output-logs=errors-only", ...args];

// One package at a time: real processes, disks and elections share few cores.
const test = (what, packages, vitestArguments = [], env = {}) =>
  step(
    what,
    [
      ...["turbo", "run", "test", "--only", "--concurrency=1", "--continue", "--log-order=stream"],
      ...[...packages, "--", ...REPORTERS.map((name) => `--reporter=${name}`), ...vitestArguments],
    ],
    env,
  );

function testHarness(part, vitestArguments, env = {}) {
  const report = `--outputFile=reports/vitest-${part}.json`;
  return test(
    `cluster tests (${part})`,
    [`--filter=${HARNESS}`],
    [...vitestArguments, report],
    env,
  );
}

/** Vitest arguments that exclude these files and folders. */
const without = (paths) => paths.map((path) => `--exclude=${path.replace(/\/$/, "/**")}`);

const buildDeclarations = () => step("declarations", turbo("build:types", "--concurrency=2"));

/** These checks read the whole tree, so they finish before the packages' tests write temporary files into it. */
async function checkTree() {
  await Promise.all([
    step("unused files, exports and dependencies", ["knip"]),
    step("API reports", "api-reports.mjs"),
  ]);
  await step("lint", ["biome", "check", "."]);
}

/** Each check covers all packages in one process, which takes a fraction of the CPU time of one process each. */
async function checkPackages() {
  await step("package lint", "lint-packages.mjs");
  await step("types", ["tsc", "-p", "tsconfig.check.json"]);
  await step("types of the dashboard", ["tsc", "-p", "apps/dashboard/tsconfig.check.json"]);
}

/** Runs two lanes concurrently: the harness's tests, and everything else. */
async function testAll() {
  const declarations = buildDeclarations();
  let shared;
  const testShared = () => {
    // The README test needs the declarations.
    shared ??= declarations.then(() => testHarness("shared", SHARED));
    return shared;
  };
  const clusterLane = async () => {
    await testHarness("quick", without(SHARED));
    if (!isFull) return testShared();
    // More files share the CPUs, so leases and time limits are longer.
    const env = { PATIENCE: process.env.PATIENCE ?? "2" };
    return testHarness("full", [".full.test.ts", ...without(EXCLUSIVE), "--maxWorkers=3"], env);
  };
  const packageLane = async () => {
    await declarations;
    await checkTree();
    await Promise.all([checkPackages(), test("package tests", [`--filter=!${HARNESS}`], tier)]);
    await testShared();
  };
  await Promise.all([clusterLane(), packageLane()]);
  if (isFull) await testHarness("exclusive", [...EXCLUSIVE, "--maxWorkers=1"]);
}

async function testFiltered() {
  await buildDeclarations();
  await checkTree();
  await step("package lint and types", turbo("lint", "typecheck", "--concurrency=2", ...filter));
  await test("tests", filter, tier);
}

clearReports();
await Promise.all([
  step("build", turbo("build:js")),
  step("test programs", [
    "/bin/sh",
    "scripts/install-test-tools.sh",
    ...(isFull ? ["--full"] : []),
  ]),
]);
await (filter.length === 0 ? testAll() : testFiltered());

const { passed, failed, skipped } = printSummary(isFull);
if (failedSteps.length > 0) console.log(`Failed steps, see above: ${failedSteps.join("; ")}`);
console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
process.exit(failedSteps.length === 0 && failed === 0 && passed > 0 ? 0 : 1);
