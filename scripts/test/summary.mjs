// The closing summary of a test command.
import { root, workspaces } from "../run.mjs";
import { describeOtherTiers, describeSkipped } from "./skipped.mjs";

/**
 * Prints results by workspace, what did not run, the slowest of the `timed` files and each failure. Returns the totals.
 */
export function printSummary({ files, unhandled }, notRun, timed = files) {
  const failures = [
    ...files.flatMap((file) => file.failures),
    ...unhandled.map((error) => `outside any test\n${error}`),
  ];
  const lines = [
    ...workspaces.flatMap((workspace) => describeWorkspace(workspace, files)),
    ...describeSkipped(root, files),
    ...describeOtherTiers(notRun),
    ...files.flatMap(({ retried }) => retried).map((name) => `Retried: ${name}`),
    ...describeSlowest(timed),
    // Last, so that they are found at the end of a long log.
    ...failures.map((failure) => `\nFAILED ${failure.split("\n").slice(0, 13).join("\n")}`),
  ];
  for (const line of lines) console.log(line);
  return {
    passed: sum(files, "passed"),
    failed: failures.length,
    skipped: files.flatMap(({ skipped }) => skipped).length,
  };
}

const sum = (files, field) => files.reduce((total, file) => total + file[field], 0);

function describeWorkspace(workspace, files) {
  const own = files.filter(({ path }) => path.startsWith(`${workspace}/`));
  if (own.length === 0) return [];
  const failed = own.flatMap(({ failures }) => failures).length;
  return `${workspace}: ${sum(own, "passed")} passed, ${failed > 0 ? `${failed} failed, ` : ""}${Math.round(sum(own, "cpuSeconds"))} s of CPU time`;
}

function describeSlowest(files) {
  if (files.length === 0) return [];
  const slowest = files.toSorted((a, b) => b.seconds - a.seconds).slice(0, 10);
  return [
    "Slowest files (all are in the folders `reports`):",
    ...slowest.map(
      ({ path, seconds, cpuSeconds }) =>
        `  ${path}: ${Math.round(seconds)} s, ${Math.round(cpuSeconds)} s of CPU time`,
    ),
  ];
}
