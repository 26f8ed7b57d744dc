// The summary of `npm test`, from the JSON reports that vitest writes to each workspace's reports/.
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { root, workspaces } from "./run.mjs";
import { describeOtherTiers, describeSkipped } from "./skipped-tests.mjs";

function reportFiles(workspace) {
  const folder = join(root, workspace, "reports");
  return (existsSync(folder) ? readdirSync(folder) : [])
    .filter((name) => /^vitest.*\.json$/.test(name))
    .map((name) => join(folder, name));
}

/** Deletes the reports of earlier runs. */
export function clearReports() {
  for (const file of workspaces.flatMap(reportFiles)) rmSync(file);
}

/** Prints results by workspace, the slowest files, what did not run, and each failure. Returns the totals. */
export function printSummary(isFull) {
  const reports = workspaces.flatMap((workspace) => {
    const own = reportFiles(workspace).map((file) => JSON.parse(readFileSync(file, "utf8")));
    const [passed, total] = [sum(own, "numPassedTests"), sum(own, "numTotalTests")];
    if (own.length > 0) console.log(`${workspace}: ${passed} of ${total} passed`);
    return own;
  });
  const files = reports.flatMap(({ testResults }) => testResults);
  const lines = [
    ...describeSlowest(files),
    ...describeSkipped(root, reports),
    ...describeOtherTiers(root, workspaces, isFull),
    ...files
      .flatMap(({ assertionResults }) => assertionResults)
      .filter(({ meta }) => meta?.retries)
      .map(({ fullName, meta }) => `Retries: ${meta.retries.length}, ${fullName}`),
    // Last, so that they are found at the end of a long log.
    ...files.flatMap(failuresOf).map((failure) => `\nFAILED ${failure}`),
  ];
  for (const line of lines) console.log(line);
  return {
    passed: sum(reports, "numPassedTests"),
    failed: sum(reports, "numFailedTests"),
    skipped: sum(reports, "numPendingTests") + sum(reports, "numTodoTests"),
  };
}

const sum = (reports, field) => reports.reduce((total, report) => total + report[field], 0);

function describeSlowest(files) {
  const slowest = files
    .map(({ name, startTime, endTime }) => ({ name, seconds: (endTime - startTime) / 1_000 }))
    .sort((a, b) => b.seconds - a.seconds)
    .slice(0, 10);
  return [
    "Slowest files, without their set-up:",
    ...slowest.map(({ name, seconds }) => `  ${relative(root, name)}: ${Math.round(seconds)} s`),
  ];
}

/** Each failed test, or the file if it could not be run, with the first lines of the error. */
function failuresOf({ name, message, status, assertionResults }) {
  const file = relative(root, name);
  const failedTests = assertionResults.filter((test) => test.status === "failed");
  if (failedTests.length === 0 && status === "failed") {
    return [`${file}\n${firstLines(message || "a hook failed: see above")}`];
  }
  return failedTests.map(
    ({ fullName, duration, failureMessages }) =>
      `${file} > ${fullName} (${Math.round(duration ?? 0)} ms)\n${firstLines(failureMessages.join("\n"))}`,
  );
}

const firstLines = (text) => text.split("\n").slice(0, 12).join("\n");
