// Builds of releases, for the tests of updates, the recorders of fixtures and the benchmarks.
import { execFile } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { root as REPOSITORY } from "./run.mjs";

/** The commit of the last release, from which a rolling update must work. */
export const LAST_RELEASE = "35d780831";

const exec = promisify(execFile);
/** Source maps and Rollup's pass take most of a build's time, and change no behaviour. */
const QUICKLY = ["--no-sourcemap", "--no-treeshake"];
/** Rename this folder whenever the way of building changes, because finished builds are reused. */
const BUILDS = join(REPOSITORY, ".flotilla/released-builds");

/** False in a shallow clone or an archive. */
export const hasHistory = await exec("git", ["cat-file", "-e", `${LAST_RELEASE}^{commit}`], {
  cwd: REPOSITORY,
}).then(
  () => true,
  () => false,
);

/**
 * Builds a release from git history, once per checkout, and returns its root. It uses this checkout's
 * third-party packages, so it needs no network. Its programs are `bin/flotillad` and `bin/flotilla`.
 * `optimized` is for measurements: it builds the release as it was published, which takes longer.
 */
export async function releasedBuild(release = LAST_RELEASE, { optimized = false } = {}) {
  const root = join(BUILDS, optimized ? `${release}.optimized` : release);
  if (existsSync(root)) return root;
  mkdirSync(BUILDS, { recursive: true });
  const building = mkdtempSync(`${root}-`);
  try {
    await build(release, building, optimized ? [] : QUICKLY);
    renameSync(building, root);
  } catch (error) {
    rmSync(building, { recursive: true, force: true });
    // Another test process was quicker.
    if (!existsSync(root)) throw error;
  }
  return root;
}

async function build(release, root, flags) {
  const archive = join(root, "release.tar");
  await exec("git", ["archive", "-o", archive, release], { cwd: REPOSITORY });
  await exec("tar", ["-xf", archive, "-C", root]);
  rmSync(archive);
  const packages = readdirSync(join(root, "packages")).map((name) => `packages/${name}`);
  const apps = ["apps/dashboard", "apps/node", "apps/cli"];
  const workspaces = [...packages, ...apps.filter((app) => existsSync(join(root, app)))];
  // Node finds every other package in the checkout's node_modules, further up.
  const scope = join(root, "node_modules/@flotilla");
  mkdirSync(scope, { recursive: true });
  for (const workspace of workspaces) {
    symlinkSync(`../../${workspace}`, join(scope, workspace.split("/")[1]));
    const own = join(REPOSITORY, workspace, "node_modules");
    if (existsSync(own)) symlinkSync(own, join(root, workspace, "node_modules"));
  }
  const tsup = join(REPOSITORY, "node_modules/tsup/dist/cli-default.js");
  // A private package that others bundle has no build.
  for (const workspace of workspaces.filter((one) =>
    existsSync(join(root, one, "tsup.config.ts")),
  )) {
    await exec(process.execPath, [tsup, "--silent", ...flags], { cwd: join(root, workspace) });
  }
}
