// The programs in the READMEs, guides and examples of the last release, read from git history.
import { execFileSync } from "node:child_process";
import { REPOSITORY } from "../../src/cluster/executables.js";

/** The commit of 0.7.0. Programs that follow its docs must keep working. */
const RELEASE = "35d780831";
/** API reports and changelogs are not guides, and private workspaces have no tarball. */
const IGNORED = /\/api\/|CHANGELOG|^(apps\/harness|packages\/(internal|test-support))\//;
const EXAMPLE = /^packages\/[\w-]+\/examples\/.*\.ts$/;
const CODE_BLOCK = /^```(?:ts|js)(?: \w+)?\n(.*?)^```$/gms;

function git(...args: string[]): string {
  return execFileSync("git", args, { cwd: REPOSITORY, encoding: "utf8", maxBuffer: 2 ** 26 });
}

/** Returns the paths of the release's files in a folder, at any depth. */
export function releasedPaths(folder: string): string[] {
  return git("ls-tree", "-r", "--name-only", RELEASE, folder).trim().split("\n");
}

/** Returns the text of one of the release's files. */
export function releasedFile(path: string): string {
  return git("show", `${RELEASE}:${path}`);
}

/**
 * Returns the source of each program by name. An example's name is its path, and a code block's is
 * `PAGE#NUMBER`, counted from 1. A block that repeats an example is left out.
 */
export function releasedPrograms(): Map<string, string> {
  const paths = releasedPaths(".").filter((path) => !IGNORED.test(path));
  const examples = paths.filter((path) => EXAMPLE.test(path));
  const programs = new Map(examples.map((path) => [path, releasedFile(path)]));
  const repeated = new Set(programs.values());
  for (const page of paths.filter((path) => path.endsWith(".md"))) {
    for (const [index, [, source]] of [...releasedFile(page).matchAll(CODE_BLOCK)].entries()) {
      if (!repeated.has(source)) programs.set(`${page}#${index + 1}`, source);
    }
  }
  return programs;
}
