import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

it("imports nothing that knows Compose files", () => {
  const sources = readdirSync(import.meta.dirname).filter((name) => !name.includes(".test."));
  const outside = sources.flatMap(
    (name) =>
      readFileSync(join(import.meta.dirname, name), "utf8").match(/(?<=from )"\.\..*"/g) ?? [],
  );
  expect(new Set(outside)).toEqual(new Set(['"../local-path.js"', '"../quoting.js"']));
});
