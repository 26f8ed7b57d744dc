import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";

/** Each entry may import only those after it. Imports of types count. */
const LAYERS = [
  "index",
  "routes",
  "findings",
  "jobs-on-demand",
  "controller",
  "reverts",
  "sweep",
  "api",
  "accept",
  "derived",
  "update",
  "protection",
  "paths",
  "copies",
  "checkpoints",
  "rollback",
  "queue",
  "plan",
  "records",
];

const layerOf = (file) => LAYERS.indexOf(file.split(/[/.]/)[0]);

const sources = readdirSync(import.meta.dirname, { recursive: true }).filter(
  (file) => file.endsWith(".ts") && !file.endsWith(".test.ts"),
);

function importsOf(from) {
  const text = readFileSync(join(import.meta.dirname, from), "utf8");
  const matches = [...text.matchAll(/(?:from |import[ (])"(\.[^"]+)"/g)];
  return matches.map(([, path]) => ({ from, to: join(dirname(from), path) }));
}

it("assigns every folder and top file to a layer", () => {
  expect(sources.filter((file) => layerOf(file) === -1)).toEqual([]);
});

it("imports only downwards", () => {
  const imports = sources.flatMap(importsOf).filter(({ to }) => !to.startsWith(".."));
  expect(imports.length).toBeGreaterThan(100);
  expect(imports.filter(({ from, to }) => layerOf(to) < layerOf(from))).toEqual([]);
});
