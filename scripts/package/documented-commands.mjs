// The npm commands that users are told to run, for the tests that run them.
import { readFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { root } from "../run.mjs";
import { buildsOf } from "../tested-programs.mjs";

/** Returns the arguments of each `npm install -g` in a file of the repository, with `url` for its last one. */
export function installCommands(file, url) {
  const lines = readFileSync(join(root, file), "utf8").matchAll(/npm (install -g(?: --\S+)*) \S/g);
  return [...lines].map(([, words]) => [...words.split(" "), url]);
}

/** Returns the PATH that selects a tested npm, such as `12`. */
export function pathWithNpm(major) {
  const builds = buildsOf("npm");
  const npm = builds.find(({ version }) => version.startsWith(`${major}.`));
  if (npm === undefined) {
    const versions = builds.map(({ version }) => version).join(" and ");
    throw new Error(`npm ${major} is not tested; scripts/tested-programs.mjs has ${versions}`);
  }
  return [dirname(npm.path), process.env.PATH].join(delimiter);
}
