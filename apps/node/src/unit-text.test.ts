// Project code works on definitions, and unit text is its output. If a test here fails, take the facts from
// a `UnitDefinition` (@flotilla/units/internal) or its `factsOf`, and change it with `mapSettings`.
//
// The engine stores every unit as text, whoever wrote it. Asking the engine about one of its records, as
// `UnitModels` and `definitionOfUnit` do, is therefore allowed.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

const REPOSITORY = join(import.meta.dirname, "../../..");
const FEATURES = "apps/node/src/features";
const SOURCES = [
  `${FEATURES}/{deployments,projects,auto-updates,dashboard,data,docker-api,pods}/**/*.ts`,
  "packages/deploy/src/**/*.ts",
  "apps/cli/src/commands/compose/**/*.ts",
];

/** The files and folders that may read unit text, with the reason. */
const ALLOWED = {
  // Text that a client or a user has written.
  [`${FEATURES}/deployments/plan/submitted.ts`]: "is the entry for the files of a request",
  [`${FEATURES}/deployments/accept/container-names.ts`]: "checks the file of any submitted unit",
  [`${FEATURES}/deployments/copies/rules.ts`]: "isolates a unit that is submitted singly to a copy",
  [`${FEATURES}/docker-api/routes.ts`]: "answers for a file that a client is about to submit",
  [`${FEATURES}/projects/confinement/`]: "checks each line of a limited caller, and names it",
  "packages/deploy/src/folder/": "compiles the user's own files",
  "packages/deploy/src/unit-files/": "reads the user's own files",
  // Text in the formats of release 0.7.0.
  [`${FEATURES}/projects/revisions/stored-group.ts`]: "is the codec of a stored revision",
  [`${FEATURES}/deployments/plan/stored-program.ts`]: "is the codec of a stored program",
  "packages/deploy/src/project/definitions.ts": "is the client's entry for the API's files",
  [`${FEATURES}/deployments/derived/one-off.ts`]: "appends the marks that clients give a one-off",
  // Text that a machine has loaded.
  [`${FEATURES}/data/machine/`]: "loads the units of its machine",
  [`${FEATURES}/docker-api/hook.ts`]: "loads the units of its machine",
  [`${FEATURES}/docker-api/proxy-drain.ts`]: "loads the units of its machine",
};

const READERS = [
  "readDefinition parseUnit parseUnitFile loadUnit readComposeSection podContainerFiles",
  "splitPins withPins pinnedImages addAssignment setAssignment removeAssignment withoutManagedKeys",
  "importContainerName withoutContainerName withRecreateMark withoutRecreateMark",
].flatMap((names) => names.split(" "));

/** A search for a bare word only spares loading a file, and is none of these. */
const READINGS = [
  [new RegExp(`\\b(?:${READERS.join("|")})\\(`), "parseUnit(name, content).model"],
  [/\bcontent\??\.(?:replace|replaceAll|match|matchAll|split)\(/, 'content.replace(FORMAT, "")'],
  [/\.(?:exec|matchAll)\([\w.]*\bcontent\)/, "MOUNTED.exec(group.content)"],
  [/renderDefinition\([^()]*\)\.\w/, 'renderDefinition(definition).includes("Volume=")'],
];

const readers = globSync(SOURCES, { cwd: REPOSITORY })
  .filter((file) => !file.endsWith(".test.ts"))
  .filter((file) => {
    const code = readFileSync(join(REPOSITORY, file), "utf8");
    return READINGS.some(([pattern]) => pattern.test(code));
  });
const allowed = Object.keys(ALLOWED);

it("reads a project's unit text only where it enters", () => {
  expect(readers.filter((file) => !allowed.some((path) => file.startsWith(path)))).toEqual([]);
});

it("lists no exception that is not needed", () => {
  expect(allowed.filter((path) => !readers.some((file) => file.startsWith(path)))).toEqual([]);
});

it.each(READINGS)("finds a reading by pattern %#", (pattern, example) => {
  expect(example).toMatch(pattern);
});
