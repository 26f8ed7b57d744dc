// Installs the package for tests.
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { buildTarball } from "./archives.mjs";

/**
 * Packs the built workspaces and installs them with `npm install -g` below a directory, which the
 * caller removes. Uses no network. `bin` contains `flotilla` and `flotillad`.
 *
 * @param {string} directory
 * @returns {Promise<{ bin: string }>}
 */
export async function installPackage(directory) {
  const tarball = await buildTarball(directory);
  const prefix = join(directory, "prefix");
  const options = ["--prefix", prefix, "--cache", join(directory, "npm-cache"), "--offline"];
  await promisify(execFile)("npm", ["install", "--global", ...options, "--no-audit", tarball], {
    cwd: directory,
    env: withoutNpmSettings(process.env),
  });
  return { bin: join(prefix, "bin") };
}

/** Removes the variables by which `npm run` passes its workspace and options to a nested npm. */
export function withoutNpmSettings(environment) {
  return Object.fromEntries(
    Object.entries(environment).filter(([name]) => !name.startsWith("npm_")),
  );
}
