// `npm run release:version`: applies the changesets. The three apps share the root's version and changelog.
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root, run } from "./run.mjs";

const read = (path) => readFileSync(join(root, path), "utf8");
const write = (path, text) => writeFileSync(join(root, path), text);
const npm = (...args) => execFileSync("npm", args, { cwd: root, stdio: "inherit" });

/** Each has a title and one paragraph, which points to the root's changelog. */
const pointers = new Map(
  ["node", "cli", "dashboard"].map((app) => {
    const path = `apps/${app}/CHANGELOG.md`;
    return [path, read(path)];
  }),
);
await run("applying the changesets", ["changeset", "version"]);

// changesets puts the new release between the title and that paragraph.
const paragraphs = read("apps/node/CHANGELOG.md").trim().split("\n\n");
const release = paragraphs.slice(1, -1).join("\n\n");
if (release !== "")
  write(
    "CHANGELOG.md",
    read("CHANGELOG.md").replace(/^(?=## )/m, () => `${release}\n\n`),
  );
for (const [path, text] of pointers) write(path, text);

const { version } = JSON.parse(read("apps/node/package.json"));
npm("version", version, "--no-git-tag-version", "--allow-same-version");
npm("install", "--package-lock-only", "--ignore-scripts");
