import type { PutSecretResult, SecretInfo, SecretKind } from "@flotilla/client";
import type { Command } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { readValue } from "../../input/secret-value.js";
import type { Environment } from "../../options/global-options.js";
import { formatOption } from "../../output/format-option.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { warnOfClosedRoutes } from "./closed-routes.js";
import { addKeyCommands } from "./key.js";

/** Adds `flotilla secret` and `flotilla config`. */
export function addSecrets(program: Command, context: ContextOf, _environment: Environment): void {
  const secret = program.command("secret").description("manage secrets that units receive");
  addVerbs(secret, "secret", context);
  addKeyCommands(secret, context);

  const config = program.command("config").description("manage config files that units receive");
  addVerbs(config, "config", context);
  config
    .command("get <name>")
    .alias("cat")
    .description("print a config file")
    .addOption(formatOption())
    .action(async (name: string, _: unknown, command: Command) => {
      const { api, output } = context(command);
      const content = Buffer.from(await api.secrets.readConfig(name));
      if (output.isData) return await output.show({ value: content.toString("base64") }, () => "");
      if (process.stdout.isTTY) return await output.write(content.toString());
      // Not through `output`, which writes text: the content may be binary.
      await new Promise((resolve) => process.stdout.write(content, resolve));
    });
}

function addVerbs(parent: Command, kind: SecretKind, context: ContextOf): void {
  const noun = kind === "secret" ? "secret" : "config file";
  parent
    .command("set <name> <file>")
    .description(`create or change a ${noun}, and roll its units; - reads standard input`)
    .option("--allow-empty", "accept an empty value")
    .addOption(formatOption())
    .action(
      async (name: string, file: string, options: { allowEmpty?: true }, command: Command) => {
        const { api, output, note } = context(command);
        const value = await readValue(file, note);
        // The usual cause is a command that failed earlier in the pipeline.
        if (value.length === 0 && !options.allowEmpty) {
          throw new CliError(`the value for ${kind} ${name} is empty`, {
            hint: "use --allow-empty if that is intended",
          });
        }
        await output.show(await api.secrets.set(kind, name, value), (set) => setText(kind, set));
      },
    );
  parent
    .command("ls")
    .alias("list")
    .description(`list ${noun}s and the units that use them`)
    .option(
      "--fields <names>",
      "comma-separated columns",
      `name,version,${kind === "config" ? "size," : ""}updated,units`,
    )
    .option("--no-legend", "omit the heading")
    .addOption(formatOption())
    .action(({ fields }: { fields: string }, command: Command) =>
      list(context(command), kind, fields.split(",")),
    );
  parent
    .command("rm <names...>")
    .alias("remove")
    .description(`remove ${noun}s that no unit uses`)
    .option("--force", "remove even if a rollback would need it")
    .addOption(formatOption())
    .action(async (names: string[], { force }: { force?: true }, command: Command) => {
      const { api, output } = context(command);
      await using outcomes = output.outcomes<{ name: string; result: "removed" }>();
      for (const name of new Set(names)) {
        await api.secrets.remove(kind, name, force ? { force } : {});
        await outcomes.add({ name, result: "removed" }, `Removed ${kind} ${name}\n`);
        if (kind === "secret") await warnOfClosedRoutes(context(command), name);
      }
    });
}

function setText(kind: SecretKind, result: PutSecretResult): string {
  const { name, version, changed, outdated, withheld = [] } = result;
  if (!changed) return `Unchanged: ${kind} ${name} already has this value (version ${version})\n`;
  const line = (label: string, units: readonly string[]): string =>
    units.length === 0 ? "" : `${label} ${units.join(", ")}\n`;
  const rolling = line(
    "Rolling",
    outdated.filter((unit) => !withheld.includes(unit)),
  );
  const kept = line("No longer granted, so not updated:", withheld);
  return `Set ${kind} ${name} (version ${version})\n${rolling}${kept}`;
}

async function list({ api, output }: Context, kind: SecretKind, fields: string[]): Promise<void> {
  const time = (ms: number): string => new Date(ms).toISOString().slice(0, 16);
  const columns: Columns<SecretInfo> = {
    name: ({ name }) => name,
    version: ({ version }) => String(version),
    size: ({ size }) => String(size ?? ""),
    created: ({ createdAt }) => time(createdAt),
    updated: ({ updatedAt }) => time(updatedAt),
    units: ({ units, outdated }) =>
      units.map((unit) => (outdated.includes(unit) ? `${unit} (outdated)` : unit)).join(", "),
  };
  await output.show(await api.secrets.list(kind), (all) => rowsText(all, columns, fields, output));
}
