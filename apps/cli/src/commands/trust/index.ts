import { Argument, type Command } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { createOutput } from "../../create-context.js";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { withFormat } from "../../output/format-option.js";
import { escapingErrors } from "../../output/printable-errors.js";
import type { DiscoverOptions } from "./discover.js";

/** Adds `flotilla trust`, and `sign` to `flotilla image`. */
export function addTrust(program: Command, contextOf: ContextOf, environment: Environment): void {
  const act =
    <A extends unknown[]>(action: (context: Context, ...rest: A) => Promise<void>) =>
    (...rest: unknown[]) =>
      escapingErrors(action(contextOf(rest.at(-1) as Command), ...(rest as A)));
  const policy = () => import("./policy.js");
  const signing = () => import("./sign.js");

  const trust = program.command("trust").description("manage the keys that must sign images");
  withFormat(trust.command("add [key]"))
    .description("require images under a prefix to be signed; [key] is a public key file, or -")
    .requiredOption("--prefix <prefix>", "start of the image names, such as example.com/team")
    .option("--discover", "find the OpenPGP keys of ACIs by appc discovery, and ask to trust each")
    .option("--fingerprint <hex>", "with --discover: trust this key without asking")
    .option("--allow-http", "with --discover: allow plain HTTP")
    .action(
      act(
        async (
          context,
          file: string | undefined,
          options: DiscoverOptions & { discover?: true },
        ) => {
          const { prefix, discover, fingerprint, allowHttp } = options;
          if (file === undefined ? !discover : discover || fingerprint !== undefined || allowHttp) {
            throw new CliError("give either a key file, or --discover with its options", {
              exitCode: 2,
            });
          }
          if (file !== undefined) return (await policy()).addKey(context, prefix, file);
          return (await import("./discover.js")).addDiscoveredKeys(context, environment, options);
        },
      ),
    );
  withFormat(trust.command("ls"))
    .alias("list")
    .description("list the trusted keys")
    .option("-l, --full", "do not shorten fingerprints")
    .option("--no-legend", "omit the heading")
    .action(act(async (context) => (await policy()).listKeys(context)));
  withFormat(trust.command("rm [fingerprint]"))
    .alias("remove")
    .description("stop trusting a key, or all keys of a prefix")
    .option("--prefix <prefix>", "remove only from this prefix")
    .action(
      act(async (context, fingerprint: string | undefined, { prefix }: { prefix?: string }) =>
        (await policy()).removeKeys(context, prefix, fingerprint),
      ),
    );
  withFormat(trust.command("require"))
    .description("require signatures for all images, or only under trusted prefixes (the default)")
    .addArgument(new Argument("<scope>", "the images that need one").choices(["all", "prefixes"]))
    .action(act(async (context, scope: string) => (await policy()).setScope(context, scope)));
  withFormat(trust.command("keygen [name]"))
    .description("create NAME.key and NAME.pub (default: cosign); reads COSIGN_PASSWORD or asks")
    .action(async (name = "cosign", _: unknown, command: Command) =>
      escapingErrors((await signing()).keygen(createOutput(command), environment, name)),
    );

  const image = program.commands.find((command) => command.name() === "image")!;
  withFormat(image.command("sign <name>"))
    .description("sign an image in the cluster and in its registry, in cosign's formats")
    .requiredOption("--key <file>", "private key, or -; reads COSIGN_PASSWORD or asks")
    .option("--no-upload", "store the signature only in the cluster")
    .action(
      act(async (context, name: string, options: { key: string; upload: boolean }) =>
        (await signing()).sign(context, environment, name, options),
      ),
    );
}
