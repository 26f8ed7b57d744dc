import type { Command } from "commander";

/**
 * Warns if an option that holds one value is given several. The last one still applies, because
 * scripts override options in that way. The warning shows no value, which may be a secret.
 */
export function warnOfRepeatedOptions(command: Command): void {
  for (const option of command.options) {
    if (!option.required && !option.optional) continue;
    const values = new Set<unknown>();
    command.on(`option:${option.name()}`, (value: unknown) => {
      // Commander has stored the value by now, in an array if the option is repeatable.
      if (Array.isArray(command.getOptionValue(option.attributeName()))) return;
      if (values.has(value) || values.add(value).size !== 2) return;
      const name = option.long ?? option.short;
      process.stderr.write(`WARNING: ${name} takes one value, so only the last one applies\n`);
    });
  }
  command.hook("preSubcommand", (_, subcommand) => warnOfRepeatedOptions(subcommand));
}
