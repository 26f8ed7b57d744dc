// Which test files the arguments of a test command select.
import { existsSync, readdirSync } from "node:fs";
import { isAbsolute, join, normalize, relative } from "node:path";
import { parseCLI } from "vitest/node";
import { root, workspaces } from "../run.mjs";
import { commandOf, tierOf, tiersToRun } from "./tiers.mjs";

/** vitest takes FILE:LINE for a single test. */
const LINE = /:\d+$/;

/** Returns the test files of all tiers, relative to the root. */
export function allTestFiles() {
  return workspaces
    .flatMap((workspace) => [`${workspace}/src`, `${workspace}/test`])
    .filter((folder) => existsSync(join(root, folder)))
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true }).map((name) => `${folder}/${name}`),
    )
    .filter((path) => /\.(test|manual)\.ts$/.test(path));
}

/**
 * Returns the files to add to vitest's arguments, the files of the areas that other tiers run, and what is wrong with
 * the arguments. Alone, vitest matches an area only within a package, and ignores one that matches nothing.
 */
export function selectTests(args, mode) {
  const { filter: areas, options } = parseCLI(["vitest", "run", ...args]);
  const all = allTestFiles();
  const tiers = tiersToRun(mode, areas);
  const runs = (path) => tiers.includes(tierOf(path));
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

/**
 * Returns the files that the arguments select in the full tier, and the arguments that remain for vitest. A shard is
 * taken here, so that it has the same files when a run resumes.
 */
export function listTests(args) {
  const { filter: areas, options } = parseCLI(["vitest", "run", ...args]);
  const all = allTestFiles().sort();
  const tiers = tiersToRun("full", areas);
  const wholeAreas = areas.filter((area) => !LINE.test(area));
  const matched = areas.length === 0 ? all : wholeAreas.flatMap((area) => matching(area, all));
  const paths = [...new Set(matched)].filter((path) => tiers.includes(tierOf(path)));
  const [shard, shardCount] = (options.shard ?? "1/1").split("/").map(Number);

  const isShardOption = (argument, index) =>
    /^--shard(=|$)/.test(argument) || args[index - 1] === "--shard";
  const others = args.filter((argument, index) => !isShardOption(argument, index));
  // The first of two equal words may be an option's value, as in `-t volumes volumes`.
  for (const area of wholeAreas) others.splice(others.lastIndexOf(area), 1);
  return {
    paths: paths.filter((_, index) => index % shardCount === shard - 1),
    others,
    hasAreas: areas.length > 0,
    hasLines: wholeAreas.length < areas.length,
  };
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
  const example = paths.find((path) => !["vm", "manual"].includes(tierOf(path)));
  const hint = example
    ? `run \`${commandOf(tierOf(example))} -- ${area}\``
    : `they need \`npm run test:vm\` or their own script; see "Test tiers" in CONTRIBUTING.md`;
  return `"${area}" has only tests that this command leaves out, such as ${example ?? paths[0]}\nhint: ${hint}`;
}

function checkShard(shard, fileCount) {
  if (shard === undefined) return [];
  const [, index, count] = (/^(\d+)\/(\d+)$/.exec(shard) ?? []).map(Number);
  if (index >= 1 && index <= count && count <= fileCount) return [];
  return [
    `--shard=${shard} is not valid\nhint: use --shard=K/N, with K from 1 to N and N at most ${fileCount}, the number of test files`,
  ];
}
