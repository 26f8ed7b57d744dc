// Any release may change an `./internal` entry point, so a range of versions could install a pair that does not fit.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { publishedPackages } from "./published-packages.js";

const packages = publishedPackages();

it.each(packages)("$name pins each package whose internals it imports", (importer) => {
  const { folder, dependencies = {} } = importer;
  const sources = globSync("src/**/*.{ts,tsx}", { cwd: folder, exclude: ["**/*.test.ts"] })
    .map((file) => readFileSync(join(folder, file), "utf8"))
    .join("");
  // A package that is not a dependency is bundled.
  const unpinned = packages
    .filter(({ name }) => name in dependencies && sources.includes(`"${name}/internal`))
    .filter(({ name, version }) => dependencies[name] !== version);
  expect(unpinned.map(({ name }) => name)).toEqual([]);
});
