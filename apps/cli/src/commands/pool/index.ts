import { type Command, Option } from "commander";
import type { ContextOf } from "../../command-context.js";
import type { Environment } from "../../options/global-options.js";
import { formatOption, withFormat } from "../../output/format-option.js";
import type { RemoveFlags, SizeFlags } from "./actions.js";
import type { CreateFlags } from "./create.js";
import { PROVIDERS } from "./providers.js";

/** Adds `flotilla pool`. */
export function addPools(program: Command, context: ContextOf, environment: Environment): void {
  const pool = program
    .command("pool")
    .description("manage pools of machines that scale on demand (experimental)");
  const create = withFormat(pool.command("create <name>"))
    .description("create a pool, which adds machines for waiting units and removes idle ones")
    .addOption(
      new Option("--provider <name>", "where the machines run")
        .choices(Object.keys(PROVIDERS))
        .makeOptionMandatory(),
    )
    .option("--min <n>", "fewest machines (default: 0)")
    .option("--max <n>", "most machines (default: --min, and at least 1)")
    .option("--metadata <labels>", "machine labels besides pool=NAME, KEY=VALUE,…")
    .option("--ssh-keys <file>", "file with SSH public keys to authorize, one per line")
    .option("--archive-url <url>", "for a stock image: URL of Flotilla's archive with Node")
    .option("--archive-sha256 <hex>", "for a stock image: SHA-256 of that archive")
    .option("--add-delay <span>", "time that units wait before a machine is added (default: 10s)")
    .option(
      "--idle-time <span>",
      "time that a machine is idle before it is removed (default: 10min)",
    )
    .option("--join-timeout <span>", "time that a new server has to join (default: 15min)")
    .option(
      "--down-timeout <span>",
      "time that a machine is down before it is deleted (default: 10min)",
    )
    .option(
      "--replace",
      "change the given settings of an existing pool; an empty value removes one",
    )
    .action(async (name: string, flags: CreateFlags, command: Command) => {
      const { createPool } = await import("./create.js");
      await createPool(context(command), name, flags, environment);
    });
  for (const [name, provider] of Object.entries(PROVIDERS)) {
    for (const option of provider.options()) {
      create.addOption(option.helpGroup(`With --provider ${name}:`));
    }
  }
  pool
    .command("ls [name]")
    .alias("list")
    .description("list the pools, or the machines of one with the reason for each state")
    .option("--no-legend", "omit the heading")
    .addOption(formatOption())
    .action(async (name: string | undefined, _: unknown, command: Command) => {
      const { listPools } = await import("./actions.js");
      await listPools(context(command), name);
    });
  withFormat(pool.command("scale <name> [count]"))
    .description("set a pool to a fixed number of machines, or change its limits")
    .option("--min <n>", "fewest machines")
    .option("--max <n>", "most machines")
    .action(async (name: string, count: string | undefined, flags: SizeFlags, command: Command) => {
      const { scalePool } = await import("./actions.js");
      await scalePool(context(command), name, count, flags);
    });
  withFormat(pool.command("rm <name>"))
    .alias("remove")
    .description("drain a pool's machines, delete their servers, and remove the pool")
    .option("--keep-servers", "delete no server; the machines stay in the cluster")
    .option("--no-block", "do not wait until the pool is gone")
    .action(async (name: string, flags: RemoveFlags, command: Command) => {
      const { removePool } = await import("./actions.js");
      await removePool(context(command), name, flags);
    });
}
