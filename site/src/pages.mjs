// Finds the Markdown files that become pages.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { root } from "../../scripts/run.mjs";
import { targetOf } from "./links.mjs";
import { outlineOf } from "./outline.mjs";
import { publishedPackages } from "./packages.mjs";

const exists = (path) => !path.startsWith("..") && existsSync(join(root, path));

/**
 * Returns the outline of each page, by its path from the repository's root. The pages are the README, the manual,
 * the packages' documentation, and every Markdown file that a page links to. Throws if a linked file is missing.
 */
export function findPages() {
  const paths = new Set(["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"]);
  for (const folder of [".", ...publishedPackages().map((published) => published.folder)]) {
    for (const path of documentationOf(folder)) paths.add(path);
  }

  const pages = new Map();
  // The loop also visits the paths that it adds.
  for (const page of paths) {
    const outline = outlineOf(readFileSync(join(root, page), "utf8"));
    pages.set(page, outline);
    for (const link of outline.sections.flatMap((section) => section.links)) {
      const path = targetOf(page, link)?.path;
      if (path === undefined) continue;
      if (!exists(path)) throw new Error(`dead link in ${page}: ${link}`);
      const markdown = path.endsWith(".md") ? path : posix.join(path, "README.md");
      if (exists(markdown)) paths.add(markdown);
    }
  }
  return pages;
}

function documentationOf(folder) {
  const docs = posix.join(folder, "docs");
  const names = exists(docs) ? readdirSync(join(root, docs), { recursive: true }).sort() : [];
  const guides = names.filter((name) => name.endsWith(".md")).map((name) => `${docs}/${name}`);
  return [posix.join(folder, "README.md"), ...guides];
}
