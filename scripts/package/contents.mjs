// Checks that a package's documentation is usable from its tarball alone.
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";

/** Returns the problems of a workspace, given the paths that `npm pack` lists for it. */
export function documentationProblems(name, folder, paths) {
  const read = (path) => readFileSync(join(folder, path), "utf8");
  const problems = [];
  if (!paths.includes("CHANGELOG.md")) problems.push("CHANGELOG.md is not in the tarball");
  const isLibrary = JSON.parse(read("package.json")).bin === undefined;
  if (isLibrary && !new RegExp(`npm install .*${name}`).test(read("README.md")))
    problems.push("README.md has no install line");
  for (const page of paths.filter((path) => path.endsWith(".md"))) {
    const prose = read(page).replace(/^```[\s\S]*?^```|`[^`\n]*`/gm, "");
    for (const [, link] of prose.matchAll(/\]\((?![a-z]+:)([^)#\s]+)/g)) {
      const target = posix.join(posix.dirname(page), link).replace(/\/$/, "");
      if (paths.some((path) => path === target || path.startsWith(`${target}/`))) continue;
      problems.push(`${page} links to ${link}, which is not in the tarball`);
    }
  }
  return problems;
}
