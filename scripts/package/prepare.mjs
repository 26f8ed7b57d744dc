// The `prepare` script. It builds the package when npm packs this checkout, as it does for an
// installation from a git URL. It does nothing during a plain `npm install`.
import { execFileSync } from "node:child_process";
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from "node:fs";
import { join } from "node:path";
import { run } from "../run.mjs";
import { manifestOf, ROOT, stageModules } from "./stage.mjs";

const { env } = process;
// For a git URL, npm first runs a nested `npm install` in its clone, then packs the clone.
const isNestedInstall = env._PACOTE_NO_PREPARE_ !== undefined;
const isPacking = env.npm_package_resolved !== undefined;

if (isNestedInstall) markClone();
else if (isPacking) {
  restoreGlobalDirectory();
  if (!existsSync(join(ROOT, "node_modules/.bin/turbo"))) installBuildTools();
  await run("building", ["turbo", "run", "build:js"]);
  stageModules(ROOT);
}

/** The nested install inherits `--global`, and then installs no dependencies in the clone. */
function installBuildTools() {
  const local = ["--global=false", "--location=project", "--prefix", ROOT];
  execFileSync("npm", ["ci", ...local, "--include=dev", "--include=optional", "--ignore-scripts"], {
    cwd: ROOT,
    stdio: "inherit",
  });
}

/**
 * With `--global`, the nested install also replaces the package's directory with a link to the clone.
 * npm would unpack the package through that link, and then delete the clone.
 */
function restoreGlobalDirectory() {
  if (!existsSync(cloneMark()) || env.npm_config_global_prefix === undefined) return;
  const path = join(env.npm_config_global_prefix, "lib/node_modules", manifestOf(ROOT).name);
  if (!existsSync(path) || !lstatSync(path).isSymbolicLink() || realpathSync(path) !== ROOT) return;
  unlinkSync(path);
  mkdirSync(path);
}

/** Distinguishes npm's temporary clone from a checkout that the user linked with `npm link`. */
function markClone() {
  mkdirSync(cloneMark(), { recursive: true });
}

function cloneMark() {
  return join(ROOT, "dist/.npm-clone");
}
