// `npm run check:quick-tier`, after a whole `npm test`: refuses a slow or cluster test in the quick tier.
import { clusterProblems, slownessProblems } from "./quick-tier.mjs";
import { readReports } from "./reports.mjs";
import { allTestFiles } from "./selection.mjs";
import { tierOf } from "./tiers.mjs";

const paths = allTestFiles();
const { files } = readReports();
const measured = new Set(files.map(({ path }) => path));
const unmeasured = paths.find((path) => tierOf(path) === "quick" && !measured.has(path));
const problems = [
  ...clusterProblems(paths),
  ...(unmeasured === undefined
    ? slownessProblems(files)
    : [`the last run did not measure ${unmeasured}\nhint: run npm test first`]),
];
for (const problem of problems) console.error(`error: ${problem}`);
if (problems.length === 0) console.log("The quick tier has no slow test and no cluster test");
process.exit(problems.length === 0 ? 0 : 1);
