import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";

/** A folder may import the rows below it and its own row. Files directly in src/ come last. */
const LAYERS = [
  ["daemon", "etcd"],
  ["api"],
  ["controllers"],
  ["agent", "pools"],
  ["images", "ingress", "network", "scaling", "secrets", "trust", "updates", "volumes"],
  ["state"],
  ["store", "pki", "config"],
  ["."],
];

const folderOf = (file) =>
  file === "index.ts" ? "daemon" : file.includes("/") ? file.split("/")[0] : ".";
const layerOf = (file) => LAYERS.findIndex((row) => row.includes(folderOf(file)));

const sources = readdirSync(import.meta.dirname, { recursive: true }).filter(
  (file) => file.endsWith(".ts") && !file.endsWith(".test.ts"),
);
const imports = sources.flatMap((from) => {
  const text = readFileSync(join(import.meta.dirname, from), "utf8");
  const matches = [...text.matchAll(/(?:from |import\()"(\.[^"]+)"/g)];
  return matches.map(([, path]) => ({ from, to: join(dirname(from), path) }));
});

it("assigns every folder to a layer", () => {
  expect(sources.filter((file) => layerOf(file) === -1)).toEqual([]);
});

it("imports only downwards", () => {
  expect(imports.length).toBeGreaterThan(100);
  expect(imports.filter(({ from, to }) => layerOf(to) < layerOf(from))).toEqual([]);
});

it("keeps the etcd command out of the daemon", () => {
  const crossing = ({ from, to }) => folderOf(to) === "etcd" && folderOf(from) !== "etcd";
  expect(imports.filter(crossing)).toEqual([]);
});
