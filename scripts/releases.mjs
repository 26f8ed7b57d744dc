// Builds of earlier releases, for the compatibility tests and the benchmarks.
import { execFile } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { root as REPOSITORY } from "./run.mjs";
import { newestPath } from "./tested-programs.mjs";

/** The releases' commits, oldest first. Their programs and data must keep working. */
export const RELEASES = [
  "5fda3de3",
  "0a7e35ad",
  "b23d775c",
  "05786415",
  "bf76287f",
  "4d61a1c0",
  "fdec1d889",
  "35d780831",
];

const exec = promisify(execFile);
/** Source maps and Rollup's pass take most of a build's time, and change no behaviour. */
const QUICKLY = ["--no-sourcemap", "--no-treeshake"];
/** Rename this folder whenever the way of building changes, because finished builds are reused. */
const BUILDS = join(REPOSITORY, ".flotilla/released-builds");

/** The releases whose archives had Node 24. Before fdec1d889, a machine cannot join on a later one. */
const ON_NODE_24 = RELEASES.slice(0, RELEASES.indexOf("35d780831"));
/** The Node on which the daemons of those releases run. */
export const RELEASED_NODE = newestPath("node24");

/** False in a shallow clone or an archive. */
export const hasHistory = await exec("git", ["cat-file", "-e", `${RELEASES[0]}^{commit}`], {
  cwd: REPOSITORY,
}).then(
  () => true,
  () => false,
);

/** Whether the tests that need a release can run. Otherwise they are skipped. */
export const hasRelease = hasHistory && existsSync(RELEASED_NODE);

/**
 * Builds a release from git history, once per checkout, and returns its root. It uses this checkout's
 * third-party packages, so it needs no network. Its programs are `bin/flotillad` and `bin/flotilla`.
 * A daemon before 0.7.0 runs on {@link RELEASED_NODE}. `optimized` is for measurements: it builds the release as it was
 * published, which takes longer, and leaves it on the Node that starts it.
 */
export async function releasedBuild(release = RELEASES[0], { optimized = false } = {}) {
  const root = join(BUILDS, optimized ? `${release}.optimized` : release);
  if (existsSync(root)) return root;
  mkdirSync(BUILDS, { recursive: true });
  const building = mkdtempSync(`${root}-`);
  try {
    await build(release, building, optimized ? [] : QUICKLY);
    if (!optimized && ON_NODE_24.includes(release)) useReleasedNode(building);
    renameSync(building, root);
  } catch (error) {
    rmSync(building, { recursive: true, force: true });
    // Another test process was quicker.
    if (!existsSync(root)) throw error;
  }
  return root;
}

/**
 * Makes a release's daemon replace the Node that starts it. The process keeps its ID. The command stays on
 * this Node, because the names of uploads depend on the build of zlib, and conda-forge has another one.
 */
function useReleasedNode(root) {
  const node = JSON.stringify(RELEASED_NODE);
  const argv = `[${node}, ...process.execArgv, ...process.argv.slice(1)]`;
  const statement = `if (!process.version.startsWith("v24.")) process.execve(${node}, ${argv}, process.env);`;
  const program = join(root, "bin/flotillad");
  const [shebang, ...lines] = readFileSync(program, "utf8").split("\n");
  writeFileSync(program, [shebang, statement, ...lines].join("\n"));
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
