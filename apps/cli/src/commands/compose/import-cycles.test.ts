import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { expect, it } from "vitest";

/** Returns the files that a file imports or re-exports, including types and dynamic imports. */
function importsOf(file: string): string[] {
  const matches = readFileSync(file, "utf8").matchAll(/(?:from|import\(?)\s*"(\.[^"]*)\.js"/g);
  return [...matches].map(([, path]) => join(dirname(file), `${path}.ts`));
}

it("has no circle among the Compose commands and the files that they import", () => {
  const root = import.meta.dirname;
  const visited = new Set<string>();
  const cycles: string[] = [];
  function visit(file: string, importers: string[]): void {
    if (importers.includes(file)) {
      const cycle = [...importers.slice(importers.indexOf(file)), file];
      cycles.push(cycle.map((member) => relative(root, member)).join(" > "));
    }
    if (visited.has(file)) return;
    visited.add(file);
    for (const imported of importsOf(file)) visit(imported, [...importers, file]);
  }

  const names = readdirSync(root, { recursive: true, encoding: "utf8" });
  const sources = names.filter((name) => name.endsWith(".ts") && !name.endsWith(".test.ts"));
  for (const name of sources) visit(join(root, name), []);

  expect(visited.size).toBeGreaterThan(sources.length);
  expect(cycles).toEqual([]);
});
