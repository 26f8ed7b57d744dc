import { type Command, Option } from "commander";

/** For people: `table`, and `wide` with what that has no room for. For programs: `json` and `yaml`. */
export const FORMATS = ["table", "wide", "json", "yaml"] as const;
export type Format = (typeof FORMATS)[number];

/** `-o, --output`, the same for every command that tells something of the cluster; the first is the default. */
export function formatOption(formats: readonly string[] = FORMATS): Option {
  const option = new Option("-o, --output <format>", "output format");
  const choose = option.choices(formats).default(formats[0]).parseArg!;
  // `units` calls it text, as other tools do.
  const known = (format: string): string =>
    format === "text" && formats.includes("table") ? "table" : format;
  return option.argParser((format, previous: string) => choose(known(format), previous));
}

/** The format by an option's value; a journal's others are all for people. */
export function formatOf(text: string | undefined): Format {
  return FORMATS.find((format) => format === text) ?? "table";
}

/** Gives a command this option, which every one has whose result is of use to programs, too. */
export function tells(command: Command): Command {
  return command.addOption(formatOption());
}
