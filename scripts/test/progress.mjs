// How far the tests have come on one source, over all recorded runs.
import { keyOf } from "./source.mjs";

/** A longer list of files that have not run would only hide the rest of the summary. */
const LISTED_MAX = 10;

/**
 * Returns the deciding result of each test file, from a record's entries in the order of their time. A file without one
 * has the outcome "not run". `isRepeat` marks a pass that followed a failure.
 */
export function progressOf(paths, entries, run) {
  const entriesByPath = new Map(paths.map((path) => [path, []]));
  for (const entry of entries) entriesByPath.get(entry.path)?.push(entry);

  return paths.map((path) => {
    const key = keyOf(path, run);
    const results = entriesByPath.get(path).filter((entry) => entry.key === key);
    // A machine that skips a test says nothing about it, so another's pass or failure stands.
    const deciding = results.findLast(({ outcome }) => outcome !== "skipped") ?? results.at(-1);
    if (deciding === undefined) return { path, outcome: "not run" };
    const hasFailed = results.some(({ outcome }) => outcome === "failed");
    const neededRepeat = hasFailed || deciding.retried.length > 0;
    return { ...deciding, isRepeat: deciding.outcome === "passed" && neededRepeat };
  });
}

/** Returns lines that name each file without a clean pass, and say whether every file has passed. */
export function describeProgress(progress, { source, depth, seed }, noun) {
  const withOutcome = (wanted) => progress.filter(({ outcome }) => outcome === wanted);
  const pathsOf = (results) => results.map(({ path }) => path);
  const repeats = progress.filter(({ isRepeat }) => isRepeat);
  const skips = withOutcome("skipped").map(
    ({ path, skipped }) => `${path}: ${skipped.length}, such as "${skipped[0].slice(0, 100)}"`,
  );
  const [passed, failed, notRun] = ["passed", "failed", "not run"].map(withOutcome);

  const lines = [
    `\nAll recorded runs on source ${source.hash}, with --depth=${depth} --seed=${seed}:`,
    ...list("Passed only on a repeat:", pathsOf(repeats)),
    ...list("Have skipped tests:", skips),
    ...list("Failed:", pathsOf(failed)),
    ...list("Have not run:", notRun.length > LISTED_MAX ? [] : pathsOf(notRun)),
  ];
  if (passed.length === progress.length) {
    return [
      ...lines,
      `Every ${noun} has passed on this source: ${passed.length} of ${passed.length}`,
    ];
  }
  return [
    ...lines,
    `Not every ${noun} has passed on this source: ${passed.length} passed, ${failed.length} failed, ` +
      `${skips.length} with skipped tests, ${notRun.length} not run`,
    "hint: add --resume to run only the files that have not passed",
  ];
}

function list(title, items) {
  return items.length === 0 ? [] : [title, ...items.map((item) => `  ${item}`)];
}
