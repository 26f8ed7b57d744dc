// Keeps the manual short, and about today's product: each part has a size, and only the release notes name releases.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./run.mjs";

/** The most words that each folder of docs/ may have. A Compose user needs the first three. */
const SIZES = {
  start: 4_600,
  applications: 9_200,
  data: 3_200,
  clusters: 8_000,
  advanced: 8_000,
  reference: 23_000,
};
const GENERATED = ["cli.md", "options.md", "findings.md", "tested-versions.md"];

const read = (...path) => readFileSync(join(root, ...path), "utf8");
const countWords = (text) => text.trim().split(/\s+/).length;
const earlierReleases = [...read("CHANGELOG.md").matchAll(/^## (\S+)/gm)]
  .map(([, version]) => version)
  .slice(1);

function pagesOf(part) {
  return readdirSync(join(root, "docs", part))
    .filter((name) => name.endsWith(".md") && !GENERATED.includes(name))
    .map((name) => ({ path: `docs/${part}/${name}`, text: read("docs", part, name) }));
}

/** Returns the earlier releases that a page names. An address such as 10.0.0.0 names none. */
function releasesIn(text) {
  const numbers = text.match(/\d+(\.\d+)+/g) ?? [];
  return earlierReleases.filter((version) => numbers.includes(version));
}

const problems = [];
for (const [part, size] of Object.entries(SIZES)) {
  const pages = pagesOf(part);
  const words = pages.reduce((sum, { text }) => sum + countWords(text), 0);
  console.log(`docs/${part}: ${words} of at most ${size} words`);
  if (words > size) {
    problems.push(`docs/${part} is too long\nhint: remove what a reader need not know beforehand`);
  }
  for (const { path, text } of pages) {
    for (const version of releasesIn(text)) {
      problems.push(`${path} names release ${version}\nhint: move that to docs/release-notes.md`);
    }
  }
}
for (const problem of problems) console.error(`error: ${problem}`);
process.exitCode = problems.length === 0 ? 0 : 1;
