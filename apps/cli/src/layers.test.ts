import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";

/**
 * The folders and files of src/, which README.md describes. Each may import only the rows below its
 * own, so they cannot form a cycle.
 */
const LAYERS = [
  ["index.ts", "load-main.ts"],
  ["main.ts"],
  ["program.ts"],
  ["command-line"],
  ["commands"],
  ["completion", "migrate", "unit-actions"],
  ["images", "journal", "one-off"],
  ["containers", "exec"],
  ["projects"],
  ["cluster", "cluster-units", "descriptions", "local-process"],
  ["create-context.ts"],
  ["command-context.ts"],
  ["distribution", "input", "output", "saved-contexts", "unit-files"],
  ["options", "standard-streams.ts", "user-text.ts"],
  ["errors.ts", "version.ts"],
];

const moduleOf = (file) => file.split("/")[0];
const layerOf = (file) => LAYERS.findIndex((row) => row.includes(moduleOf(file)));
/** A command is a file or a folder directly in commands/. */
const commandOf = (file) => /^commands\/([^/]+)/.exec(file)?.[1];
const read = (file) => readFileSync(join(import.meta.dirname, file), "utf8");

/** Returns the files that a file imports or re-exports, also for their types or lazily. */
function importsOf(file) {
  const matches = read(file).matchAll(/(?:from|import\(?)\s*"(\.[^"]+)"/g);
  return [...matches].map(([, path]) => join(dirname(file), path.replace(/\.js$/, ".ts")));
}

const sources = readdirSync(import.meta.dirname, { recursive: true }).filter(
  (file) => file.endsWith(".ts") && !file.endsWith(".test.ts"),
);
const imports = sources.flatMap((from) => importsOf(from).map((to) => ({ from, to })));

it("assigns every module to a layer, and lists no other", () => {
  const modules = new Set(sources.map(moduleOf));
  expect(LAYERS.flat().sort()).toEqual([...modules].sort());
});

it("imports only downwards", () => {
  const crossing = imports.filter(({ from, to }) => moduleOf(to) !== moduleOf(from));
  expect(crossing.length).toBeGreaterThan(100);
  expect(crossing.filter(({ from, to }) => layerOf(to) <= layerOf(from))).toEqual([]);
});

it("has no command that imports another", () => {
  const between = imports.filter(({ from, to }) => commandOf(from) && commandOf(to));
  expect(between.length).toBeGreaterThan(50);
  expect(between.filter(({ from, to }) => commandOf(to) !== commandOf(from))).toEqual([]);
});

it("has no cycle between files", () => {
  const importsByFile = new Map(sources.map((file) => [file, importsOf(file)]));
  const cyclic = sources.filter((file) => {
    const reached = new Set(importsByFile.get(file));
    for (const one of reached) for (const next of importsByFile.get(one) ?? []) reached.add(next);
    return reached.has(file);
  });
  expect(cyclic).toEqual([]);
});

it("describes every module in the README", () => {
  const readme = read("../README.md");
  const isDescribed = (name) => readme.includes(`\`${name}\``) || readme.includes(`\`${name}/\``);
  expect(LAYERS.flat().filter((name) => !isDescribed(name))).toEqual([]);
});

/** The files of `@flotilla/deploy` that queue, reserve, upload, submit or follow a deployment. */
const DEPLOYING =
  /pipeline\/(?!require-done)|up\/(?:plan|upload|conclude)\.js|(?:compose|folder|update)-source/;

it("deploys only through the public API of @flotilla/deploy", () => {
  const internals = ["internal", "light", "units"].flatMap((entry) => {
    const text = read(`../../../packages/deploy/src/${entry}.ts`);
    return text.match(/(?<=from ")[^"]+/g);
  });
  expect(internals.length).toBeGreaterThan(10);
  expect(internals.filter((path) => DEPLOYING.test(path))).toEqual([]);

  const ownSteps = /\bQueueTicket\b|deployments\s*\.(?:submit|prepare|start|follow|awaitTurn)\(/;
  expect(sources.filter((file) => ownSteps.test(read(file)))).toEqual([]);
});
