// `npm run release:version`: applies the changesets. The three apps share the root's version and changelog.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root, run, workspaces } from "./run.mjs";

const read = (path) => readFileSync(join(root, path), "utf8");
const write = (path, text) => writeFileSync(join(root, path), text);
const npm = (...args) => execFileSync("npm", args, { cwd: root, stdio: "inherit" });

/** changesets groups a release's entries by the part of the version that they raise, which tells readers nothing. */
const withoutBumpHeadings = (changelog) =>
  changelog
    .replaceAll(/\n+### (?:Major|Minor|Patch) Changes\n+/g, "\n")
    .replace(/^## .+\n(?=.)/m, "$&\n");

/** Each has a title and one paragraph, which points to the root's changelog. */
const pointers = new Map(
  ["node", "cli", "dashboard"].map((app) => {
    const path = `apps/${app}/CHANGELOG.md`;
    return [path, read(path)];
  }),
);
await run("applying the changesets", ["changeset", "version"]);
const changelogs = workspaces.map((folder) => `${folder}/CHANGELOG.md`);
for (const path of changelogs.filter((path) => existsSync(join(root, path)))) {
  write(path, withoutBumpHeadings(read(path)));
}

// changesets puts the new release between the title and that paragraph.
const paragraphs = read("apps/node/CHANGELOG.md").trim().split("\n\n");
const entry = paragraphs.slice(1, -1).join("\n\n");
// A changeset's links are relative to .changeset, which is one folder below the changelog.
const release = entry
  .replaceAll("](../", "](")
  .replace(/^## \S+/, `$& (${Temporal.Now.plainDateISO("UTC")})`);
if (release !== "")
  write(
    "CHANGELOG.md",
    read("CHANGELOG.md").replace(/^(?=## )/m, () => `${release}\n\n`),
  );
for (const [path, text] of pointers) write(path, text);

const { version } = JSON.parse(read("apps/node/package.json"));
npm("version", version, "--no-git-tag-version", "--allow-same-version");
npm("install", "--package-lock-only", "--ignore-scripts");
