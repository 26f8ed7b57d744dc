// Generates docs/cli.md. `npm run docs` updates the page.
import { type Argument, type Command, Help, type Option } from "commander";
import { expect, it } from "vitest";
import { createProgram } from "../src/program.js";

const help = new Help();

const INTRODUCTION = `# \`flotilla\` reference

<!-- Generated from the help texts by \`npm run docs\`. Do not edit. -->

This page lists every command and option. [Use the command line](command-line.md) explains connections, waiting and
patterns. [Command output](../apps/cli/docs/output.md) lists the JSON shapes and exit codes.`;

const escaped = (text: string): string =>
  text.replaceAll(/[\\`*<|]/g, "\\$&").replaceAll(/\s+/g, " ");
const code = (text: string): string => `\`${text.replaceAll("|", "\\|")}\``;

const nameOf = (command: Command): string =>
  command.parent === null ? command.name() : `${nameOf(command.parent)} ${command.name()}`;

const subcommands = (command: Command): Command[] =>
  help.visibleCommands(command).filter((each) => each.name() !== "help");

function table(headings: readonly string[], rows: readonly string[][]): string[] {
  if (rows.length === 0) return [];
  const lines = [headings, headings.map(() => "---"), ...rows];
  return [lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n")];
}

function parameters(command: Command): string[] {
  const argumentRow = (argument: Argument) => [
    code(argument.name()),
    escaped(help.argumentDescription(argument)),
  ];
  const optionRow = (option: Option) => [
    code(option.flags),
    escaped(help.optionDescription(option)),
  ];
  const options = help.visibleOptions(command).filter(({ long }) => long !== "--help");
  return [
    ...table(["Argument", "Description"], help.visibleArguments(command).map(argumentRow)),
    ...table(["Option", "Description"], options.map(optionRow)),
  ];
}

function section(command: Command): string[] {
  const aliases = command.aliases().map(code).join(", ");
  const description = escaped(command.description());
  return [
    `### ${nameOf(command)}`,
    `\`${nameOf(command)} ${command.usage()}\`${aliases && ` (alias: ${aliases})`}`,
    description.charAt(0).toUpperCase() + description.slice(1),
    ...parameters(command),
    ...subcommands(command).flatMap(section),
  ];
}

function page(program: Command): string {
  const commands = subcommands(program);
  const groups = [...new Set(commands.map((command) => command.helpGroup()))].map((group) => ({
    title: group.replace(/:$/, ""),
    members: commands.filter((command) => command.helpGroup() === group),
  }));
  const link = (command: Command) => `[${command.name()}](#flotilla-${command.name()})`;
  const index = groups.map(({ title, members }) => [title, members.map(link).join(", ")]);
  return `${[
    INTRODUCTION,
    ...table(["Group", "Commands"], index),
    "## Global options",
    ...parameters(program),
    ...groups.flatMap(({ title, members }) => [`## ${title}`, ...members.flatMap(section)]),
  ].join("\n\n")}\n`;
}

it("docs/cli.md matches the help texts; if not, run `npm run docs`", async () => {
  await expect(page(createProgram({}))).toMatchFileSnapshot("../../../docs/cli.md");
});
