import { type Command, Option } from "commander";

/**
 * The output formats. `table` and `wide`, which adds detail, are for people; `json` and `yaml` are
 * for programs.
 */
export const FORMATS = ["table", "wide", "json", "yaml"] as const;
export type Format = (typeof FORMATS)[number];

/** Creates the shared `-o, --output` option. The first format is the default. */
export function formatOption(formats: readonly string[] = FORMATS): Option {
  const option = new Option("-o, --output <format>", "output format");
  const choose = option.choices(formats).default(formats[0]).parseArg!;
  // Accept `text` for `table`, because `flotilla units` and other tools use that name.
  const known = (format: string): string =>
    format === "text" && formats.includes("table") ? "table" : format;
  return option.argParser((format, previous: string) => choose(known(format), previous));
}

/**
 * Converts the option's value to a format. Other values, such as the journal's formats, count as
 * `table`.
 */
export function formatOf(text: string | undefined): Format {
  return FORMATS.find((format) => format === text) ?? "table";
}

/** Adds `-o, --output` to a command. Use it for every command whose result is useful to scripts. */
export function withFormat(command: Command): Command {
  return command.addOption(formatOption());
}
