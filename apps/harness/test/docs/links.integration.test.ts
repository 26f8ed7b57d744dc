import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { marked } from "marked";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";

const GENERATED = ["node_modules", "dist", "reports", "coverage"];

/** Does not ask git, so that it also works in an exported copy. */
function filesIn(directory: string, extension: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (!entry.isDirectory()) return entry.name.endsWith(extension) ? [path] : [];
    const isSkipped =
      GENERATED.includes(entry.name) || /^\.(?!github$|changeset$)/.test(entry.name);
    return isSkipped ? [] : filesIn(path, extension);
  });
}

/** The link targets of a page, and the anchors that GitHub gives its headings. */
function parse(file: string): { links: string[]; anchors: Set<string> } {
  const links: string[] = [];
  const anchors = new Set<string>();
  marked.walkTokens(marked.lexer(readFileSync(file, "utf8")), (token) => {
    if (token.type === "link" || token.type === "image") links.push(token.href);
    if (token.type === "html") {
      for (const [, link] of token.raw.matchAll(/\b(?:href|src)="([^"]+)"/g)) links.push(link);
    }
    if (token.type !== "heading") return;
    const slug = token.text
      .replaceAll(/\]\([^)]*\)/g, "")
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-");
    let anchor = slug;
    for (let n = 1; anchors.has(anchor); n++) anchor = `${slug}-${n}`;
    anchors.add(anchor);
  });
  return { links, anchors };
}

const pages = new Map(filesIn(REPOSITORY, ".md").map((file) => [file, parse(file)]));

function resolves(file: string, link: string): boolean {
  const [path, anchor] = link.split("#").map(decodeURIComponent);
  const target = path === "" ? file : join(dirname(file), path);
  if (relative(REPOSITORY, target).startsWith("..") || !existsSync(target)) return false;
  if (anchor === undefined) return true;
  const page = statSync(target).isDirectory() ? join(target, "README.md") : target;
  return !page.endsWith(".md") || (pages.get(page)?.anchors.has(anchor) ?? false);
}

it("every relative link and anchor in the repository's Markdown resolves", () => {
  const links = [...pages].flatMap(([file, page]) =>
    page.links.filter((link) => !/^[a-z][a-z\d+.-]*:/i.test(link)).map((link) => ({ file, link })),
  );
  expect(links.length).toBeGreaterThan(100);
  const broken = links.filter(({ file, link }) => !resolves(file, link));
  expect(broken.map(({ file, link }) => `${relative(REPOSITORY, file)}: ${link}`)).toEqual([]);
});

it("the architecture page names only source files that exist", () => {
  const page = readFileSync(join(REPOSITORY, "docs/internals/architecture.md"), "utf8");
  const named = [...page.matchAll(/`([\w./-]+\.ts)`/g)].map(([, path]) => path);
  const sources = filesIn(REPOSITORY, ".ts");
  expect(named.length).toBeGreaterThan(20);
  expect(named.filter((path) => !sources.some((file) => file.endsWith(`/${path}`)))).toEqual([]);
});

it("docs/README.md lists every page of the manual", () => {
  const { links } = parse(join(REPOSITORY, "docs/README.md"));
  const unlisted = readdirSync(join(REPOSITORY, "docs"), {
    recursive: true,
    encoding: "utf8",
  }).filter((name) => name.endsWith(".md") && name !== "README.md" && !links.includes(name));
  expect(unlisted).toEqual([]);
});

/** Returns the folder of the package whose tarball has this file. */
function publisherOf(file: string): string | undefined {
  const [, folder, path] =
    /^((?:packages|apps)\/[^/]+)\/(.*)/.exec(relative(REPOSITORY, file)) ?? [];
  if (folder === undefined) return undefined;
  const manifest = JSON.parse(readFileSync(join(REPOSITORY, folder, "package.json"), "utf8"));
  const entries = manifest.private ? [] : ["README.md", ...manifest.files];
  return entries.some((entry) => `${path}/`.startsWith(`${entry}/`)) ? folder : undefined;
}

it("the relative links of a published page stay inside its package's tarball", () => {
  const published = [...pages].filter(([file]) => publisherOf(file) !== undefined);
  expect(published.length).toBeGreaterThan(30);
  const outside = published.flatMap(([file, { links }]) =>
    links
      .filter((link) => !/^([a-z]+:|#)/.test(link))
      .filter((link) => publisherOf(join(dirname(file), link.split("#")[0])) !== publisherOf(file))
      .map((link) => `${relative(REPOSITORY, file)}: ${link}`),
  );
  expect(outside).toEqual([]);
});
