// `npm run check [-- NAME…]`: every check that runs none of the product's code, or the named ones. Each covers all
// packages in one process, which takes a fraction of the CPU time of one process each.
import { failedSteps, step, turbo } from "./steps.mjs";

const script = (name) => [name.endsWith(".sh") ? "/bin/sh" : process.execPath, `scripts/${name}`];

/** The steps of each check that reads only sources. */
const SOURCE_CHECKS = {
  lint: {
    lint: ["biome", "check", "."],
    "lint of the Perl programs": script("lint-perl.sh"),
    "lint of the shell programs": script("lint-shell.sh"),
    "lint of the workflows": script("lint-workflows.sh"),
  },
  unused: { "unused files, exports and dependencies": ["knip"] },
  manual: { "releases in the manual": script("check-manual.mjs") },
  types: {
    types: ["tsc", "-p", "tsconfig.check.json"],
    "types of the dashboard": ["tsc", "-p", "apps/dashboard/tsconfig.check.json"],
  },
};
/** The steps of each check that reads the build. */
const BUILD_CHECKS = {
  api: { "API reports": script("api-reports.mjs") },
  packages: { "package lint": script("lint-packages.mjs") },
  readmes: { "types of the READMEs' examples": script("check-readmes.mjs") },
};

const known = Object.keys({ ...SOURCE_CHECKS, ...BUILD_CHECKS });
const names = process.argv.length > 2 ? process.argv.slice(2) : known;
const unknown = names.find((name) => !known.includes(name));
if (unknown !== undefined) {
  console.error(`error: there is no check "${unknown}"\nhint: choose from ${known.join(", ")}`);
  process.exit(1);
}

const stepsOf = (checks) => names.flatMap((name) => Object.entries(checks[name] ?? {}));
for (const [what, command] of stepsOf(SOURCE_CHECKS)) await step(what, command);
const afterBuild = stepsOf(BUILD_CHECKS);
if (afterBuild.length > 0 && (await step("build", turbo("build:js", "build:types")))) {
  for (const [what, command] of afterBuild) await step(what, command);
}

console.log(
  failedSteps.length === 0
    ? "All checks passed"
    : `Failed checks, see above: ${failedSteps.join("; ")}`,
);
process.exit(failedSteps.length === 0 ? 0 : 1);
