// The bundle loads modules lazily, but the ESM build that Windows runs loads every static import.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

const VALUE_IMPORT = /^(?:import|export) (?!type )[^;]*?from "([^"]+)";/gm;
const HEAVY = /^@flotilla\/(?:compose|deploy$|deploy\/internal$|image\/(?:build|registry))/;

it.each([
  "main.ts",
  "program.ts",
  "../../../packages/deploy/src/light.ts",
  "../../../packages/deploy/src/units.ts",
])("loads neither Compose nor the builder with %s", (entry) => {
  const files = new Set([join(import.meta.dirname, entry)]);
  const heavy = [];
  for (const file of files) {
    for (const [, name] of readFileSync(file, "utf8").matchAll(VALUE_IMPORT)) {
      if (HEAVY.test(name)) heavy.push(`${file} imports ${name}`);
      if (/^\..*\.js$/.test(name)) files.add(join(file, "..", name.replace(/js$/, "ts")));
    }
  }
  expect(files.size).toBeGreaterThan(5);
  expect(heavy).toEqual([]);
});
