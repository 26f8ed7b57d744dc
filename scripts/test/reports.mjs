// The reports that reporter.mjs writes: one for each run of vitest, in the directory of that run.
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { root, workspaces } from "../run.mjs";

/** Has each test file's results, duration and CPU time. turbo restores it from its cache. */
export const REPORT = "reports/tests.json";

const PATHS = [".", ...workspaces].map((folder) => join(root, folder, REPORT));

export function removeReports() {
  for (const path of PATHS) rmSync(path, { force: true });
}

/** Returns the test files and the errors outside any test, from all reports. */
export function readReports() {
  const reports = PATHS.filter(existsSync).map((path) => JSON.parse(readFileSync(path, "utf8")));
  return {
    files: reports.flatMap(({ files }) => files),
    unhandled: reports.flatMap(({ unhandled }) => unhandled),
  };
}
