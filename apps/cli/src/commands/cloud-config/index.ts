import { type Command, Option } from "commander";
import type { ContextOf } from "../../command-context.js";
import { createOutput } from "../../create-context.js";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { withFormat } from "../../output/format-option.js";
import type { ApplyFlags, GenerateFlags } from "./actions.js";

type Actions = typeof import("./actions.js");

/** `flotilla cloud-config`: validates, generates and applies user data. */
export function addCloudConfig(
  program: Command,
  context: ContextOf,
  environment: Environment,
): void {
  const group = program
    .command("cloud-config")
    .description("validate, generate and apply the user data of cloud machines");
  withFormat(group.command("validate <file>"))
    .description("check a cloud-config, and report problems with line and column; - reads stdin")
    .option("--strict", "also fail on warnings")
    .action((file: string, flags: { strict?: boolean }, command: Command) =>
      run(({ validate }) => validate(file, flags.strict === true, createOutput(command))),
    );
  withFormat(group.command("generate"))
    .description("print user data that makes a new machine join this cluster")
    .addOption(
      new Option(
        "--image <kind>",
        "flotilla if the image has Flotilla, cloud-init for a stock image",
      )
        .choices(["flotilla", "cloud-init"])
        .default("flotilla"),
    )
    .option("--archive-url <url>", "for cloud-init: URL of Flotilla's archive with Node")
    .option("--archive-sha256 <hex>", "for cloud-init: SHA-256 of that archive")
    .addOption(
      new Option("--role <role>", "role of the machines that join")
        .choices(["worker", "manager", "auto"])
        .default("worker"),
    )
    .option("--expires <span>", "lifetime of the new join token, such as 30min or 7d", "24h")
    .addOption(
      new Option("--join-token <token>", "use this token instead of creating one").conflicts([
        "role",
        "expires",
      ]),
    )
    .option("--metadata <labels>", "machine labels, KEY=VALUE,…")
    .option("--ssh-keys <file>", "file with SSH public keys to authorize, one per line")
    .action((flags: GenerateFlags, command: Command) =>
      run(({ generate }) => generate(flags, createOutput(command), () => context(command).api)),
    );
  withFormat(group.command("apply [file]"))
    .description("configure this machine from a cloud-config, then join its cluster")
    .option("--config-drive <directory>", "read from a mounted OpenStack or NoCloud drive")
    .option("--metadata-url <url>", "read from the OpenStack metadata service at this URL")
    .option("--root <directory>", "apply below this directory, and start nothing", "/")
    .option("--private-ipv4 <address>", "value of $private_ipv4")
    .option("--public-ipv4 <address>", "value of $public_ipv4")
    .option("--private-ipv6 <address>", "value of $private_ipv6")
    .option("--public-ipv6 <address>", "value of $public_ipv6")
    .action((file: string | undefined, flags: ApplyFlags, command: Command) =>
      run(({ apply }) => apply(file, flags, createOutput(command), environment)),
    );
}

/** Loads the package only for these commands, and keeps the hints of its errors. */
async function run(action: (actions: Actions) => Promise<void>): Promise<void> {
  const { CloudError } = await import("@flotilla/cloud");
  try {
    await action(await import("./actions.js"));
  } catch (cause) {
    throw CloudError.is(cause) ? new CliError(cause.message, { hint: cause.hint, cause }) : cause;
  }
}
