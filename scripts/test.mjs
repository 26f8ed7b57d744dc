// `npm test`: checks and tests all packages, then prints a summary. `--full` adds the `*.full.test.ts` files.
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { run, runScript } from "./run.mjs";
import { describeOtherTiers, describeSkipped } from "./skipped-tests.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const workspaces = ["packages", "apps"].flatMap((folder) =>
  readdirSync(`${root}/${folder}`).map((name) => `${folder}/${name}`),
);
const reportOf = (workspace) => `${root}/${workspace}/reports/vitest.json`;

for (const workspace of workspaces) rmSync(reportOf(workspace), { force: true });

/** Its tests start real clusters, which mostly wait: those of all other packages run beside them. */
const CLUSTERS = "@flotilla/harness";
const isFull = process.argv.includes("--full");
const filter = process.argv.slice(2).filter((argument) => argument !== "--full");
const isWhole = filter.length === 0;

// --only, because restoring a cached build would rewrite files that running tests are loading.
const turbo = (...args) => ["turbo", "run", ...args, "--only"];

// One package after the other: real processes, disks and elections share few cores.
const test = (what, ...flags) =>
  run(
    what,
    turbo("test", "--concurrency=1", "--continue", "--output-logs=new-only", ...flags).concat(
      isFull ? ["--", "--mode=full"] : [],
    ),
    {
      optional: true,
    },
  );

const [built] = await Promise.all([
  run("build", ["turbo", "run", "build", "--output-logs=errors-only"], { optional: true }),
  run("test programs", ["/bin/sh", "scripts/install-test-tools.sh"], { optional: true }),
]);
// These two read the whole tree, so they finish before tests write temporary files into it.
const [tidy, declared] = await Promise.all([
  run("unused files, exports and dependencies", ["knip"], { optional: true }),
  runScript("API reports", "api-reports.mjs"),
]);
// Beside the tests, but one at a time, so that real clusters do not starve.
const check = (what, tasks) =>
  run(what, [...tasks, ...filter, "--concurrency=1", "--output-logs=errors-only"], {
    optional: true,
  });
// One program for all packages: checked one by one, each checks the sources of its siblings again.
const checkWhole = (project) =>
  run(`types of ${project}`, ["tsc", "-p", project], { optional: true });
const checkAll = async () =>
  [
    await check("lint", turbo("lint")),
    ...(isWhole
      ? [
          await checkWhole("tsconfig.check.json"),
          await checkWhole("apps/dashboard/tsconfig.check.json"),
        ]
      : [await check("types", ["turbo", "run", "typecheck"])]),
  ].every(Boolean);
const [checked, clusters, others] = await Promise.all([
  checkAll(),
  isWhole ? test("tests of clusters", `--filter=${CLUSTERS}`) : true,
  test("tests", ...(isWhole ? [`--filter=!${CLUSTERS}`] : filter)),
]);
const tested = clusters && others;

/** Each failed test, or file that could not be run, as "file > test" and the first lines of why. */
function failuresOf(workspace, report) {
  return report.testResults.flatMap(({ name, message, assertionResults }) => {
    const file = `${workspace}${name.split(workspace).at(-1)}`;
    const failedTests = assertionResults.filter(({ status }) => status === "failed");
    if (failedTests.length === 0 && message) return [`${file}\n${firstLines(message)}`];
    return failedTests.map(
      ({ fullName, duration, failureMessages }) =>
        `${file} > ${fullName} (${Math.round(duration ?? 0)} ms)\n${firstLines(failureMessages.join("\n"))}`,
    );
  });
}

const firstLines = (text) => text.split("\n").slice(0, 12).join("\n");

let passed = 0;
let failed = 0;
let skipped = 0;
const failures = [];
const reports = [];
for (const workspace of workspaces) {
  let report;
  try {
    report = JSON.parse(readFileSync(reportOf(workspace), "utf8"));
  } catch {
    continue;
  }
  reports.push(report);
  passed += report.numPassedTests;
  failed += report.numFailedTests;
  skipped += report.numPendingTests + report.numTodoTests;
  console.log(`${workspace}: ${report.numPassedTests} of ${report.numTotalTests} passed`);
  failures.push(...failuresOf(workspace, report));
}
for (const line of describeSkipped(root, reports)) console.log(line);
for (const line of describeOtherTiers(root, workspaces, isFull)) console.log(line);
for (const { assertionResults } of reports.flatMap(({ testResults }) => testResults)) {
  for (const { fullName, meta } of assertionResults) {
    if (meta?.retries) console.log(`Retries: ${meta.retries.length}, ${fullName}`);
  }
}
// Last, so that they are found at the end of a long log.
for (const failure of failures) console.log(`\nFAILED ${failure}`);
if (!built || !checked || !tidy || !declared)
  console.log("build, typecheck or lint failed: see above");
if (!tested && failed === 0) console.log("a test run broke off: see above");
console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
process.exit(built && checked && tidy && declared && tested && failed === 0 && passed > 0 ? 0 : 1);
