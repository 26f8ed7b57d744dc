import { writeFile } from "node:fs/promises";
import { messageOf } from "@flotilla/internal";
import type { Command } from "commander";
import type { ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { readValue } from "../../input/secret-value.js";
import { formatOption } from "../../output/format-option.js";
import { addKeyRotation } from "./rotate-key.js";

/** Adds `flotilla secret key`. */
export function addKeyCommands(secret: Command, context: ContextOf): void {
  const key = secret.command("key").description("manage the key that encrypts secrets");
  key
    .command("export [file]")
    .description("write the cluster key to a new file or standard output; a restore needs it")
    .addOption(formatOption())
    .action(async (file: string | undefined, _: unknown, command: Command) => {
      const { api, output } = context(command);
      const text = await api.secrets.exportKey();
      if (file === undefined || file === "-") return await output.show({ key: text }, () => text);
      await writeFile(file, text, { mode: 0o600, flag: "wx", flush: true }).catch((error) => {
        throw new CliError(`cannot write the key: ${messageOf(error)}`, {
          hint: "name a file that does not exist yet",
        });
      });
      const message = `Wrote the cluster key to ${file}. Keep it apart from your backups.\n`;
      await output.show({ file }, () => message);
    });
  key
    .command("import <file>")
    .description("give an exported key to a restored cluster; - reads standard input")
    .addOption(formatOption())
    .action(async (file: string, _: unknown, command: Command) => {
      const { api, output, note } = context(command);
      await api.secrets.importKey((await readValue(file, note)).toString("utf8"));
      await output.show({ result: "imported" }, () => "Imported the cluster key\n");
    });
  addKeyRotation(key, context);
  key
    .command("reset")
    .description("abandon a lost key; every secret and config file must be set again")
    .option("--force", "confirm that the stored values become unreadable")
    .addOption(formatOption())
    .action(async ({ force }: { force?: true }, command: Command) => {
      if (!force) {
        throw new CliError("a reset makes all stored secrets and config files unreadable", {
          hint: "import the key if you have a copy; otherwise repeat the command with --force",
        });
      }
      const { api, output } = context(command);
      await api.secrets.resetKey();
      await output.show(
        { result: "reset" },
        () => "Reset the cluster key. Set every secret and config file again.\n",
      );
    });
}
