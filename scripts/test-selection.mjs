// Which test files the arguments of `npm test` select.
import { existsSync, readdirSync } from "node:fs";
import { isAbsolute, join, normalize, relative } from "node:path";
import { parseCLI } from "vitest/node";
import { root, workspaces } from "./run.mjs";

/** The files with these suffixes are not quick tests. As in vitest.base.ts, an area that names a suffix runs them. */
const SUFFIXES = { full: ".full.test.ts", vm: ".vm.test.ts", manual: ".manual.ts" };
/** vitest takes FILE:LINE for a single test. */
const LINE = /:\d+$/;

/**
 * Returns the files to add to vitest's arguments, the files of the areas that other tiers run, and what is wrong with
 * the arguments. Alone, vitest matches an area only within a package, and ignores one that matches nothing.
 */
export function selectTests(args, isFull) {
  const { filter: areas, options } = parseCLI(["vitest", "run", ...args]);
  const all = workspaces.flatMap(testFilesOf);
  const tiers = Object.keys(SUFFIXES).filter((tier) =>
    areas.some((area) => area.includes(SUFFIXES[tier])),
  );
  const runs = (path) => ["quick", isFull && "full", ...tiers].includes(tierOf(path));
  const matched = areas.length === 0 ? all : [...new Set(areas.flatMap((a) => matching(a, all)))];
  const wholeFiles = areas.filter((area) => !LINE.test(area)).flatMap((a) => matching(a, all));
  const problems = areas.flatMap((area) => checkArea(area, matching(area, all), runs));
  return {
    files: wholeFiles.filter(runs).map((path) => join(root, path)),
    notRun: matched.filter((path) => !runs(path)),
    problems:
      problems.length > 0 ? problems : checkShard(options.shard, matched.filter(runs).length),
  };
}

/** One of "quick", "full", "vm" and "manual". */
export function tierOf(path) {
  return Object.keys(SUFFIXES).find((tier) => path.endsWith(SUFFIXES[tier])) ?? "quick";
}

function testFilesOf(workspace) {
  return [`${workspace}/src`, `${workspace}/test`]
    .filter((folder) => existsSync(join(root, folder)))
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true }).map((name) => `${folder}/${name}`),
    )
    .filter((path) => /\.(test|manual)\.ts$/.test(path));
}

function matching(area, paths) {
  const part = (isAbsolute(area) ? relative(root, area) : normalize(area)).replace(LINE, "");
  return paths.filter((path) => path.toLowerCase().includes(part.toLowerCase()));
}

function checkArea(area, paths, runs) {
  if (paths.some(runs)) return [];
  if (paths.length === 0) {
    return `no test file has "${area}" in its path\nhint: name a folder, such as packages/scheduler`;
  }
  const hint = paths.some((path) => tierOf(path) === "full")
    ? `run \`npm run test:full -- ${area}\``
    : `they need \`npm run test:vm\` or their own script; see "Test tiers" in CONTRIBUTING.md`;
  return `"${area}" has only tests that this command leaves out, such as ${paths[0]}\nhint: ${hint}`;
}

function checkShard(shard, fileCount) {
  if (shard === undefined) return [];
  const [, index, count] = (/^(\d+)\/(\d+)$/.exec(shard) ?? []).map(Number);
  if (index >= 1 && index <= count && count <= fileCount) return [];
  return [
    `--shard=${shard} is not valid\nhint: use --shard=K/N, with K from 1 to N and N at most ${fileCount}, the number of test files`,
  ];
}
