import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { FEATURE_KINDS, FEATURES } from "./daemon/features.js";
import { BASE_KINDS } from "./state/records.js";

/** A folder may import the rows below it and its own row. Files directly in src/ come last. */
const LAYERS = [
  ["daemon", "etcd"],
  ["features"],
  ["api"],
  ["engine"],
  ["agent"],
  ["state"],
  ["store", "pki", "config"],
  ["."],
];

const folderOf = (file) =>
  file === "index.ts" ? "daemon" : file.includes("/") ? file.split("/")[0] : ".";
const layerOf = (file) => LAYERS.findIndex((row) => row.includes(folderOf(file)));
const featureOf = (file) => /^features\/([^/]+)\//.exec(file)?.[1];
const read = (file) => readFileSync(join(import.meta.dirname, file), "utf8");

const sources = readdirSync(import.meta.dirname, { recursive: true }).filter(
  (file) => file.endsWith(".ts") && !file.endsWith(".test.ts"),
);
const texts = new Map(sources.map((file) => [file, read(file)]));
const imports = sources.flatMap((from) => {
  const matches = [...texts.get(from).matchAll(/(?:from |import\()"(\.[^"]+)"/g)];
  return matches.map(([, path]) => ({ from, to: join(dirname(from), path) }));
});
const intoFeatures = imports.filter(
  ({ from, to }) => featureOf(to) && featureOf(to) !== featureOf(from),
);
const usedBy = (feature) =>
  intoFeatures.filter(({ from }) => featureOf(from) === feature).map(({ to }) => featureOf(to));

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

it("assembles every folder of features/, and everything that a feature needs", () => {
  const folders = new Set(sources.flatMap((file) => featureOf(file) ?? []));
  expect(FEATURES.map(({ name }) => name).sort()).toEqual([...folders].sort());
  const needed = FEATURES.flatMap(({ needs = {} }) => Object.values(needs));
  expect(needed.filter((one) => !FEATURES.includes(one))).toEqual([]);
});

it("uses a feature only through its index.ts", () => {
  expect(intoFeatures.length).toBeGreaterThan(FEATURES.length);
  expect(intoFeatures.filter(({ to }) => to !== `features/${featureOf(to)}/index.js`)).toEqual([]);
});

it.each(FEATURES)(
  "declares the features that $name imports, and no others",
  ({ name, needs = {} }) => {
    const declared = Object.values(needs).map((one) => one.name);
    expect(declared.sort()).toEqual([...new Set(usedBy(name))].sort());
  },
);

it("has no cycle between features", () => {
  const cyclic = FEATURES.filter(({ name }) => {
    const reached = new Set(usedBy(name));
    for (const one of reached) for (const next of usedBy(one)) reached.add(next);
    return reached.has(name);
  });
  expect(cyclic.map(({ name }) => name)).toEqual([]);
});

it.each(FEATURES)(
  "lets $name extend others only through its contributions",
  ({ name, needs = {} }) => {
    // Matches `projects.leftovers.push(` and `secrets.vault.addGuard(`.
    const others = ["needs", "units", ...Object.keys(needs)].join("|");
    const registration = new RegExp(`\\b(${others})(\\.\\w+)+\\.(push|unshift|add\\w*)\\(`, "g");
    const own = sources.filter((file) => featureOf(file) === name);
    expect(own.flatMap((file) => texts.get(file).match(registration) ?? [])).toEqual([]);
  },
);

it("offers features no list that they could add to", () => {
  const offered = /^export interface (\w+ extends Feature|RunningParts) \{$.*?^\}/gms;
  const interfaces = [...texts.values()].flatMap((text) => text.match(offered) ?? []);
  const mutableList = /^ {2}(readonly )?\w+\??: ((\w+|\(.*\))\[\]|(Array|Set)<.*>);$/gm;
  expect(interfaces.length).toBeGreaterThan(5);
  expect(interfaces.flatMap((text) => text.match(mutableList) ?? [])).toEqual([]);
});

it("has a contributor for each extension point, and its owner reads it", () => {
  const featuresWith = (code) =>
    sources.filter((file) => texts.get(file).includes(code)).map(featureOf);
  const points = [...texts].flatMap(([file, text]) =>
    [...text.matchAll(/const (\w+): ExtensionPoint</g)].map(([, point]) => ({ file, point })),
  );
  expect(points.length).toBeGreaterThan(5);
  for (const { file, point } of points) {
    expect(featuresWith(`.to(${point})`), point).toContain(featureOf(file));
    expect(featuresWith(`${point}.contribute(`), point).not.toEqual([]);
  }
});

it("reads a feature's records only in that feature and in those that import it", () => {
  const strays = FEATURES.flatMap(({ name, kinds = {} }) =>
    Object.keys(kinds).flatMap((kind) => {
      const use = new RegExp(`records\\.${kind}\\b|(Records\\[|keys\\.of\\()"${kind}"`);
      const mayRead = (feature) => feature && [feature, ...usedBy(feature)].includes(name);
      return sources
        .filter((file) => !mayRead(featureOf(file)) && use.test(texts.get(file)))
        .map((file) => `${file}: ${kind}`);
    }),
  );
  expect(strays).toEqual([]);
});

it("gives every kind of record its own name and folder", () => {
  const declared = [BASE_KINDS, ...FEATURES.map(({ kinds = {} }) => kinds)].flatMap(Object.keys);
  const folders = Object.values({ ...BASE_KINDS, ...FEATURE_KINDS }).map(({ folder }) => folder);
  expect(new Set(folders).size).toBe(declared.length);
});

it("leaves the engine's fence to the engine and to commit", () => {
  const fencing = sources.filter((file) => texts.get(file).includes("keys.engine"));
  expect(fencing.sort()).toEqual(["engine/commit.ts", "engine/engine.ts"]);
});
