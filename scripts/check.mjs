// `npm run check`: every check that runs none of the product's code. Each covers all packages in one process,
// which takes a fraction of the CPU time of one process each.
import { failedSteps, step, turbo } from "./steps.mjs";

const script = (name) => [process.execPath, `scripts/${name}`];

await step("lint", ["biome", "check", "."]);
await step("workflows", ["/bin/sh", "scripts/lint-workflows.sh"]);
await step("unused files, exports and dependencies", ["knip"]);
await step("types", ["tsc", "-p", "tsconfig.check.json"]);
await step("types of the dashboard", ["tsc", "-p", "apps/dashboard/tsconfig.check.json"]);
if (await step("build", turbo("build:js", "build:types"))) {
  await step("API reports", script("api-reports.mjs"));
  await step("package lint", script("lint-packages.mjs"));
  await step("types of the READMEs' examples", script("check-readmes.mjs"));
}

console.log(
  failedSteps.length === 0
    ? "All checks passed"
    : `Failed checks, see above: ${failedSteps.join("; ")}`,
);
process.exit(failedSteps.length === 0 ? 0 : 1);
