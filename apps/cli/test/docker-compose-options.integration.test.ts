import { spawnSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import { newestPath } from "../../../scripts/tested-programs.mjs";
import { programWith } from "../src/command-line/base-program.js";
import { separatePassedOn } from "../src/command-line/passed-on.js";
import { addCompose } from "../src/commands/compose/index.js";
import { normalizeOptions } from "../src/options/global-options.js";
import { timeOption } from "../src/options/span-option.js";
import { createProgram } from "../src/program.js";

/** scripts/install-test-tools.sh installs it. Its help needs neither a daemon nor a network. */
const DOCKER = newestPath("docker-compose");
const help = (...verb: string[]) =>
  spawnSync(DOCKER, [...verb, "--help"], { encoding: "utf8", env: {} }).stdout ?? "";
const MAIN_HELP = help();
if (!MAIN_HELP) console.warn("skipped: needs docker-compose from scripts/install-test-tools.sh");
const VERBS = [...MAIN_HELP.matchAll(/^ {2}([a-z]+) {2,}\S/gm)].map(([, verb]) => verb);

const OPERANDS = {
  cp: ["web:/a", "b"],
  exec: ["web", "ls"],
  port: ["web", "80"],
  ls: [],
  version: [],
};
const VALUES = {
  "--rmi": "local",
  "--pull": "never",
  "--policy": "always",
  "--format": "json",
  "--output": "json",
};

function optionsIn(text: string) {
  const found = text.matchAll(/^ {2}(?:(-\w), | {4})(--[\w-]+)(?: (\w+))?(?: {2}|$)/gm);
  return [...found].map(([, short, long, type]) => {
    return { short, long, value: type && (VALUES[long] ?? "7") };
  });
}

/** Returns the options and operands that the verb's action would get, or the refusal. */
async function parse(words: string[]) {
  const program = programWith([addCompose], {});
  const [compose] = program.commands;
  for (const command of [program, compose, ...compose.commands]) {
    command.configureOutput({ writeOut() {}, writeErr() {} });
  }
  const given = (command) =>
    Object.entries(command.opts()).filter(([key]) => command.getOptionValueSource(key) === "cli");
  program.hook("preAction", (_, verb) => {
    // A verb without a description is one that its action refuses.
    if (verb.description() === "") return;
    const [options, outer] = [given(verb), [...given(compose), ...given(program)]];
    const parsed = { options: Object.fromEntries(options), outer: Object.fromEntries(outer) };
    throw { parsed: { ...parsed, operands: verb.args } };
  });
  const argv = normalizeOptions(separatePassedOn(program, ["compose", ...words]));
  const error = await program.parseAsync(argv, { from: "user" }).catch((thrown) => thrown);
  return error.parsed ?? { refused: error.message, hint: error.hint, exitCode: error.exitCode };
}

/** Returns the ways in which Docker accepts an option. */
function formsOf({ short, long, value }) {
  const names = short ? [long, short] : [long];
  if (!value) return names.flatMap((name) => [[name], [`${name}=true`], [`${name}=1`]]);
  const forms = names.flatMap((name) => [[name, value], [`${name}=${value}`]]);
  return short ? [...forms, [short + value]] : forms;
}

const commands = createProgram({});

/** A hint is of no use if it names a command that does not exist. */
function expectRefusal(outcome, name: string) {
  expect(outcome).toEqual({
    refused: expect.stringContaining(name),
    hint: expect.any(String),
    exitCode: 2,
  });
  for (const [, path] of outcome.hint.matchAll(/flotilla((?: [a-z][a-z-]*)+)/g)) {
    let command = commands;
    for (const word of path.trim().split(" ")) {
      if (command.commands.length === 0) break;
      command = command.commands.find((one) => [one.name(), ...one.aliases()].includes(word));
      expect(command, outcome.hint).toBeDefined();
    }
  }
}

describe.runIf(MAIN_HELP)("each option of Docker Compose is read or refused by name", () => {
  it("before the verb", async () => {
    expect(VERBS.length).toBeGreaterThan(30);
    const options = optionsIn(MAIN_HELP);
    expect(options.length).toBeGreaterThan(10);
    for (const option of options) {
      const [first, ...others] = await Promise.all(formsOf(option).map((f) => parse([...f, "up"])));
      for (const outcome of others) expect(outcome, option.long).toEqual(first);
      if (first.refused) expectRefusal(first, option.long);
      else expect(Object.keys({ ...first.outer, ...first.options }), option.long).toHaveLength(1);
    }
  });

  it.each(VERBS)("%s", async (verb) => {
    const operands = OPERANDS[verb] ?? ["web"];
    const outcomeOf = (words: string[]) => parse([verb, ...words, ...operands]);
    const options = optionsIn(help(verb));
    expect(options.map(({ long }) => long)).toContain("--dry-run");
    const plain = await outcomeOf([]);
    for (const option of options) {
      const [first, ...others] = await Promise.all(formsOf(option).map(outcomeOf));
      for (const outcome of others) expect(outcome, option.long).toEqual(first);
      if (first.refused) expectRefusal(first, plain.refused ? verb : option.long);
      else {
        expect([first.outer, first.operands], option.long).toEqual([{}, operands]);
        const values = Object.values(first.options).flat();
        expect(values, option.long).toEqual([option.value ?? expect.any(Boolean)]);
      }
      if (option.value) continue;
      const off = await outcomeOf([`${option.long}=false`]);
      if (off.refused) expectRefusal(off, plain.refused ? verb : option.long.slice(2));
      else expect(Object.values(off.options), option.long).not.toContain(true);
    }

    const shorts = options.filter(({ short }) => short);
    for (const one of shorts.filter(({ value }) => !value)) {
      for (const { short, long, value } of shorts) {
        const rest = value ? [value] : [];
        const group = await outcomeOf([one.short + short.slice(1), ...rest]);
        expect(group, one.short + short).toEqual(await outcomeOf([one.long, long, ...rest]));
      }
    }
  });
});

it.each([
  ["up --pull if_not_present", "up --pull missing"],
  ["pull --policy if_not_present", "pull --policy missing"],
  ["logs --tail -1", "logs --tail all"],
  ["ls --format JSON", "ls --format json"],
  ["exec --index 0 web ls", "exec web ls"],
  ["exec --no-TTY --interactive=true web ls", "exec -Ti web ls"],
  ["run --tty=false --volumes a:/b web", "run -T -v a:/b web"],
  ["--project-name= ps", "ps"],
  ["--dry-run down -v", "down -v --dry-run"],
])("reads compose %s like %s", async (words, normal) => {
  const outcome = await parse(words.split(" "));
  expect(outcome).not.toHaveProperty("refused");
  expect(outcome).toEqual(await parse(normal.split(" ")));
});

it("gives a value that looks like an option to its option", async () => {
  const { options } = await parse(["run", "--entrypoint", "--version", "-e", "-f", "web"]);
  expect(options).toEqual({ entrypoint: "--version", env: ["-f"] });
});

it.each([
  "1700000000",
  "1700000000.000000000",
  "2023-11-14T22:13:20Z",
  "2023-11-14T23:13:20+01:00",
])("reads --since %s as Docker does", async (time) => {
  const { options } = await parse(["logs", "--since", time]);
  expect(timeOption("--since", options.since)).toBe(1_700_000_000_000);
});
