// Identifies the source that tests run on, so that a result counts only for that source.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { lstatSync, readFileSync, readlinkSync } from "node:fs";
import { join, relative } from "node:path";
import { root } from "../run.mjs";
import { importsOf } from "./imports.mjs";

/** The end of a string or a pattern that names pages, such as "docs/start/install.md", "README.md" or /\.md$/. */
const PAGE_NAME = /[\w./-]*\.md(?=["'`$])/g;
const CAMPAIGN_IMPORT = /from "@flotilla\/test-support\/campaign"/;
const TEST_CODE = /^(apps|packages)\/[^/]+\/test\/|^apps\/harness\/src\//;

export const isProse = (path) => path.endsWith(".md");
export const isTestCode = (path) => TEST_CODE.test(path);

const hashOf = (content) => createHash("sha256").update(content).digest("hex").slice(0, 16);

/** Returns the paths that a git command prints. It must have the option -z. */
export function gitPaths(args, directory = root) {
  const options = { cwd: directory, encoding: "utf8", stdio: "pipe", maxBuffer: 2 ** 26 };
  return execFileSync("git", args, options).split("\0").filter(Boolean);
}

/** Returns the new files that git does not ignore. Those in the top folder are left out, because logs go there. */
export function untrackedFiles(directory = root) {
  const paths = gitPaths(["ls-files", "-z", "--others", "--exclude-standard"], directory);
  return paths.filter((path) => path.includes("/"));
}

/**
 * Reads a checkout, with its uncommitted changes. Returns the hash of everything but its prose, the hash of each page,
 * all its paths, and its untracked files. Returns undefined if git does not know the directory.
 */
export function readSource(directory = root) {
  const tracked = trackedFiles(directory);
  if (tracked.length === 0) return undefined;
  const untracked = untrackedFiles(directory);
  const files = [...new Set([...tracked, ...untracked])]
    .sort()
    .map((path) => ({ path, hash: hashOfFile(join(directory, path)) }))
    .filter(({ hash }) => hash !== undefined);
  return {
    directory,
    hash: hashOf(JSON.stringify(files.filter(({ path }) => !isProse(path)))),
    pages: files.filter(({ path }) => isProse(path)),
    paths: files.map(({ path }) => path),
    untracked: untracked.filter((path) => !isProse(path)),
  };
}

/** Returns the time of the last write to one of a source's files. */
export function lastWriteTo({ directory, paths }) {
  const timeOf = (path) => lstatSync(join(directory, path), { throwIfNoEntry: false })?.ctimeMs;
  return paths.reduce((latest, path) => Math.max(latest, timeOf(path) ?? 0), 0);
}

/**
 * Returns what a test file's result depends on, as one string. It has the source, the pages that the test or its helpers
 * name, and for a campaign the depth and the seed.
 */
export function keyOf(path, { source, depth, seed }) {
  const isHelper = (file) => isTestCode(relative(source.directory, file));
  const code = importsOf(join(source.directory, path), isHelper)
    .map((file) => readFileSync(file, "utf8"))
    .join("\n");
  const pages = pagesNamedIn(code, source.pages);

  const parts = [`source=${source.hash}`];
  if (pages.length > 0) parts.push(`pages=${hashOf(JSON.stringify(pages))}`);
  if (CAMPAIGN_IMPORT.test(code)) parts.push(`depth=${depth}`, `seed=${seed}`);
  return parts.join(" ");
}

function pagesNamedIn(code, pages) {
  // Searching all code for the pattern would take seconds.
  const lines = code.split("\n").filter((line) => line.includes(".md"));
  const names = lines.flatMap((line) => line.match(PAGE_NAME) ?? []);
  const endings = names.map((name) => name.replace(/^(\.*\/)+/, ""));
  return pages.filter(({ path }) => endings.some((ending) => path.endsWith(ending)));
}

function trackedFiles(directory) {
  try {
    return gitPaths(["ls-files", "-z"], directory);
  } catch {
    // An archive has no repository, and its user may have no git.
    return [];
  }
}

/** Covers what git stores of a file. Returns undefined if it was deleted. */
function hashOfFile(file) {
  const stats = lstatSync(file, { throwIfNoEntry: false });
  if (stats?.isSymbolicLink()) return `link ${readlinkSync(file)}`;
  if (!stats?.isFile()) return undefined;
  const kind = stats.mode & 0o100 ? "program" : "file";
  return `${kind} ${hashOf(readFileSync(file))}`;
}
