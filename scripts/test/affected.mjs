// Which tests a change affects. areas.mjs has the map.
import { execFileSync } from "node:child_process";
import { dirname, join, relative } from "node:path";
import { root } from "../run.mjs";
import { AREAS } from "./areas.mjs";
import { importsOf } from "./imports.mjs";
import { allTestFiles } from "./selection.mjs";
import { gitPaths, isProse, isTestCode, untrackedFiles } from "./source.mjs";
import { isReference } from "./tiers.mjs";

const TEST_FILE = /\.(test|manual)\.ts$/;
const IN_TEST_FOLDER = /^(apps|packages)\/[^/]+\/test\//;

/**
 * Returns the files that differ between the checkout and its common ancestor with `base`, committed or not. Returns
 * undefined if git finds no such ancestor.
 */
export function changedFiles(base, directory = root) {
  const candidates = base === undefined ? ["main", "origin/main"] : [base];
  const ancestor = candidates.map((name) => ancestorWith(name, directory)).find(Boolean);
  if (ancestor === undefined) return undefined;
  // A moved file affects the area that it has left, too.
  const changed = gitPaths(
    ["diff", "-z", "--name-only", "--no-renames", ancestor, "--"],
    directory,
  );
  return [...changed, ...untrackedFiles(directory)];
}

/** Returns the names of the areas that the changed files belong to, and those of `tests` that the changes affect. */
export function affectedBy(changed, tests) {
  const areas = [...new Set(changed.flatMap(areasOf))];
  const affected = new Set([
    ...areas.flatMap((name) => testsOfArea(name, tests)),
    ...changed.filter((path) => TEST_FILE.test(path)),
    ...usersOf(changed.filter(isHelper), tests),
  ]);
  return { areas, paths: tests.filter((path) => affected.has(path)) };
}

/** Returns the names of the areas that have a file among their sources. */
export function areasOf(path) {
  if (TEST_FILE.test(path) || IN_TEST_FOLDER.test(path)) return [];
  const entry = entryOf(path);
  if (isProse(path) && entry !== path) return [];
  return Object.keys(AREAS).filter((name) => AREAS[name].sources.flat().includes(entry));
}

/** Returns the longest of all areas' sources that matches a path. */
export function entryOf(path) {
  const entries = Object.values(AREAS).flatMap(({ sources }) => sources.flat());
  const matching = entries.filter((entry) => path.startsWith(entry));
  return matching.sort((a, b) => b.length - a.length)[0];
}

/** Returns those of `tests` that are beside an area's sources, or that it lists. */
export function testsOfArea(name, tests) {
  const sources = AREAS[name].sources.flat();
  const listed = AREAS[name].tests.flat();
  return tests.filter((path) => {
    // The product's code cannot change its result, so only its full name selects it.
    if (isReference(path)) return listed.includes(path);
    if (listed.some((entry) => path.startsWith(entry))) return true;
    // The harness's tests are about other workspaces.
    return !path.startsWith("apps/harness/test/") && sources.includes(entryOf(path));
  });
}

function isHelper(path) {
  return isTestCode(path) && !TEST_FILE.test(path) && !isProse(path);
}

/** Returns the tests that import the helpers. A fixture that none imports belongs to the tests around it. */
function usersOf(helpers, tests) {
  if (helpers.length === 0) return [];
  const fromRoot = (file) => relative(root, file);
  const helpersOf = (test) =>
    importsOf(join(root, test), (file) => isTestCode(fromRoot(file))).map(fromRoot);
  // A helper that only the tests in virtual machines import is no fixture.
  const candidates = allTestFiles();
  const imports = new Map(candidates.map((test) => [test, helpersOf(test)]));

  return helpers.flatMap((helper) => {
    const importers = candidates.filter((test) => imports.get(test).includes(helper));
    if (importers.length > 0 || !IN_TEST_FOLDER.test(helper)) return importers;
    return testsAround(helper, tests);
  });
}

/** Returns the tests of the nearest folder above a file that has any. It looks no further up than the folder `test`. */
function testsAround(path, tests) {
  if (!IN_TEST_FOLDER.test(path)) return [];
  const folder = dirname(path);
  const inside = tests.filter((test) => test.startsWith(`${folder}/`));
  return inside.length > 0 ? inside : testsAround(folder, tests);
}

function ancestorWith(name, directory) {
  try {
    const options = { cwd: directory, encoding: "utf8", stdio: "pipe" };
    return execFileSync("git", ["merge-base", "--end-of-options", "HEAD", name], options).trim();
  } catch {
    return undefined;
  }
}
