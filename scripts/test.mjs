// `npm test [-- AREA… --shard=K/N]`: builds, installs the programs that tests use, runs the tests and prints a
// summary. `--full` adds the `*.full.test.ts` files. Areas and other options go to vitest.
import { rmSync } from "node:fs";
import { failedSteps, step, turbo } from "./steps.mjs";
import { printSummary, REPORT } from "./test-summary.mjs";

const isFull = process.argv.includes("--full");
const selection = process.argv.slice(2).filter((argument) => argument !== "--full");

rmSync(REPORT, { force: true });
// Only the full tier's tests of packed packages read declarations.
if (await step("build", turbo("build:js", ...(isFull ? ["build:types"] : [])))) {
  await step("test programs", [
    "/bin/sh",
    "scripts/install-test-tools.sh",
    ...(isFull ? ["--full"] : []),
  ]);
  const reporters = ["--reporter=default", "--reporter=./scripts/test-reporter.mjs"];
  await step("tests", [
    "vitest",
    "run",
    ...(isFull ? ["--mode=full"] : []),
    ...reporters,
    ...selection,
  ]);
}

const { passed, failed, skipped } = printSummary(isFull);
if (failedSteps.length > 0) console.log(`Failed steps, see above: ${failedSteps.join("; ")}`);
console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
process.exit(failedSteps.length === 0 && failed === 0 && passed > 0 ? 0 : 1);
