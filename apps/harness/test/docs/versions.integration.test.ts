import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

const REPOSITORY = join(import.meta.dirname, "../../../..");

const read = (folder, file) => readFileSync(join(REPOSITORY, folder, file), "utf8");
const manifestOf = (folder) => JSON.parse(read(folder, "package.json"));
const newestEntry = (folder) => /^## (\S+)/m.exec(read(folder, "CHANGELOG.md"))?.[1];

const libraries = readdirSync(join(REPOSITORY, "packages"))
  .map((name) => `packages/${name}`)
  .filter((folder) => !manifestOf(folder).private);

it.each(["apps/cli", "apps/node", "apps/dashboard"])("%s has the archives' version", (folder) => {
  expect(manifestOf(folder).version).toBe(manifestOf(".").version);
});

it.each([".", ...libraries])("the changelog of %s begins with its version", (folder) => {
  expect(newestEntry(folder)).toBe(manifestOf(folder).version);
});
