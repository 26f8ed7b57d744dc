import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { expect, it } from "vitest";
import { createProgram } from "../src/program.js";
import { mentionsInPage, mentionsInSource, problemOf } from "./mentioned-commands.js";

const REPOSITORY = join(import.meta.dirname, "../../..");
/** Tests use wrong commands on purpose. */
const SKIPPED = /^(node_modules|dist|reports|coverage|test|gen|\.(?!changeset$).*|.*\.test\.tsx?)$/;

const program = createProgram({});

function filesBelow(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    if (SKIPPED.test(entry.name)) return [];
    const path = join(directory, entry.name);
    return entry.isDirectory() ? filesBelow(path) : [path];
  });
}

const files = filesBelow(REPOSITORY).map((file) => relative(REPOSITORY, file));

it.each([
  ["pages", /\.md$/, mentionsInPage],
  ["help texts and hints", /^(apps|packages)\/[^/]+\/src\/.*\.tsx?$/, mentionsInSource],
])("every flotilla command in the %s has verbs and options that exist", (_, pattern, find) => {
  const mentions = files
    .filter((file) => pattern.test(file))
    .flatMap((file) => {
      const text = readFileSync(join(REPOSITORY, file), "utf8");
      return text.includes("flotilla ") ? find(text).map((mention) => ({ file, mention })) : [];
    });
  expect(mentions.length).toBeGreaterThan(300);
  const problems = mentions.flatMap(({ file, mention }) => {
    const problem = problemOf(program, mention);
    return problem === undefined ? [] : `${file}:${mention.line}: ${problem}`;
  });
  // If other text is mistaken for a command, extend ENGLISH or NOT_A_COMMAND.
  expect(problems).toEqual([]);
});

const problemsIn = (mentions: ReturnType<typeof mentionsInPage>) =>
  mentions.flatMap((mention) => problemOf(program, mention) ?? []);

it.each([
  ['"sign the image with flotilla trust sign"', "trust has no command sign"],
  ['"run flotilla volume snapshots"', "volume has no command snapshots"],
  ['"run flotilla volumes ls"', "flotilla has no command volumes"],
  ['"flotilla network lists them, or flotilla network show"', "network has no command show"],
  [`run flotilla volume rm \${name} --yes, then retry`, "rm has no option --yes"],
  ['"use flotilla compose -p shop logs -fx web"', "logs has no option -x"],
  ['"use flotilla compose up --watch"', "up refuses --watch"],
  ['"use flotilla compose pause"', "compose refuses pause"],
])("reports the hint %s", (source, problem) => {
  expect(problemsIn(mentionsInSource(source))).toEqual([problem]);
});

it.each([
  '"this flotilla is not an installed package"',
  '"flotilla doctor explains --network-mtu"',
  '"flotilla update skips a machine, so flotilla compose failed there"',
  '"run flotilla machine ls on a host whose flotillad has --network=true"',
  '"try flotilla exec web@1 ls -l, or flotilla compose run --rm web ls -l"',
  `flotilla project grant \${project} --\${kind} \${name}`,
  '"nft list table inet flotilla shows it"',
])("accepts the hint %s", (source) => {
  expect(problemsIn(mentionsInSource(source))).toEqual([]);
});

it("reads the code spans, continued lines and quoted values of a page", () => {
  const page = [
    "Run `flotilla machine\nreboot`. `flotilla compose watch` is refused.",
    '```sh\nflotilla audit --since "2 days --ago" \\\n  --user ci | grep --count x\n```',
  ].join("\n\n");
  expect(problemsIn(mentionsInPage(page))).toEqual([
    "machine has no command reboot",
    "audit has no option --user",
  ]);
});
