// Generates docs/reference/cli.md. `npm run docs` updates the page.
import { type Argument, type Command, Help, type Option } from "commander";
import { expect, it } from "vitest";
import { commandGroups, SPELLINGS } from "../src/command-line/help.js";
import { createProgram } from "../src/program.js";

const help = new Help();

const INTRODUCTION = `# \`flotilla\` reference

<!-- Generated from the help texts by \`npm run docs\`. Do not edit. -->

This page lists every command and option. [Use the command line](daemon.md#the-command-line) explains connections, waiting and
patterns. [Command output](../../apps/cli/docs/output.md) lists the JSON shapes and exit codes.`;

const escaped = (text: string): string =>
  text.replaceAll(/[\\`*<]/g, "\\$&").replaceAll(/\s+/g, " ");
const code = (text: string): string => `\`${text}\``;

const nameOf = (command: Command): string =>
  command.parent === null ? command.name() : `${nameOf(command.parent)} ${command.name()}`;

const subcommands = (command: Command): Command[] =>
  help.visibleCommands(command).filter((each) => each.name() !== "help");

function list(rows: readonly string[][]): string[] {
  return rows.length === 0 ? [] : [rows.map(([term, text]) => `- ${term}: ${text}`).join("\n")];
}

const optionRow = (option: Option) => [code(option.flags), escaped(help.optionDescription(option))];
const optionsOf = (command: Command): Option[] =>
  help.visibleOptions(command).filter(({ long }) => long !== "--help");
const tree = (command: Command): Command[] => [command, ...subcommands(command).flatMap(tree)];

/** Returns the rows of the options that many commands have, by their text. */
function commonRows(commands: readonly Command[]): Map<string, string[]> {
  const rows = commands.flatMap(optionsOf).map(optionRow);
  const isCommon = (row: string[]) => rows.filter((other) => `${other}` === `${row}`).length >= 10;
  return new Map(rows.filter(isCommon).map((row) => [`${row}`, row]));
}

function section(command: Command, common: Map<string, string[]>): string[] {
  const isCommon = (option: Option) => common.has(`${optionRow(option)}`);
  const shared = optionsOf(command)
    .filter(isCommon)
    .map(({ short, long }) => `[${short ?? long}]`);
  const own = optionsOf(command).filter((option) => !isCommon(option));
  const usage = [
    nameOf(command),
    ...shared,
    own.length > 0 ? command.usage() : command.usage().replace("[options]", "").trim(),
  ];
  const aliases = command.aliases().map(code).join(", ");
  const description = escaped(command.description());
  const argumentRow = (argument: Argument) => [
    code(argument.name()),
    escaped(help.argumentDescription(argument)),
  ];
  const rows = [...help.visibleArguments(command).map(argumentRow), ...own.map(optionRow)];
  const synopsis = `${code(usage.join(" ").trim())}${aliases && ` (alias: ${aliases})`}`;
  return [
    ...(command.parent?.parent === null ? [`### ${nameOf(command)}`] : []),
    `${synopsis}: ${description}`,
    ...list(rows),
  ];
}

function page(program: Command): string {
  const groups = [...commandGroups(program)]
    .map(([heading, commands]) => ({
      title: heading.replace(/:$/, ""),
      members: commands.filter((one) => one.name() !== "help" && !(one.name() in SPELLINGS)),
    }))
    .filter(({ members }) => members.length > 0);
  const common = commonRows(groups.flatMap(({ members }) => members.flatMap(tree)));
  const link = (command: Command) => `[${command.name()}](#flotilla-${command.name()})`;
  return `${[
    INTRODUCTION,
    ...list(groups.map(({ title, members }) => [title, members.map(link).join(", ")])),
    "## Global options",
    ...list(optionsOf(program).map(optionRow)),
    "## Common options",
    "A command has those that its synopsis shows.",
    ...list([...common.values()]),
    ...groups.flatMap(({ title, members }) => [
      `## ${title}`,
      ...members.flatMap(tree).flatMap((command) => section(command, common)),
    ]),
    "## Other spellings",
    "These keep working. `list-machines` has fleetctl's columns and options.",
    ...list(Object.entries(SPELLINGS).map((pair) => pair.map((one) => code(`flotilla ${one}`)))),
  ].join("\n\n")}\n`;
}

it("docs/reference/cli.md matches the help texts; if not, run `npm run docs`", async () => {
  await expect(page(createProgram({}))).toMatchFileSnapshot("../../../docs/reference/cli.md");
});
