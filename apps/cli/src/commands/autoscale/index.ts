import type { Command } from "commander";
import type { ContextOf } from "../../command-context.js";
import { withFormat } from "../../output/format-option.js";
import type { PolicyOptions } from "./actions.js";

const actions = (): Promise<typeof import("./actions.js")> => import("./actions.js");

/** Adds `flotilla autoscale`. Its code is loaded when it runs. */
export function addAutoscale(program: Command, context: ContextOf): void {
  const autoscale = program
    .command("autoscale")
    .description("scale a template by its load: autoscale web@ --min 2 --max 20 --cpu 60");
  withFormat(autoscale.command("set <template>", { isDefault: true }))
    .description("set or change a policy; the word set is optional")
    .option("--min <count>", "smallest number of instances (default: 1)")
    .option("--max <count>", "largest number of instances")
    .option("--cpu <percent>", "target in percent of CPU=, or else of CPUQuota=; or off")
    .option("--memory <percent>", "target in percent of Memory=, or else of MemoryMax=; or off")
    .option("--interval <span>", "time between samples (default: 15s)")
    .option("--up-window <span>", "time of high load before instances are added (default: 30s)")
    .option("--down-window <span>", "time of low load before instances are removed (default: 5min)")
    .action(async (template: string, options: PolicyOptions, command: Command) =>
      (await actions()).setPolicy(context(command), template, options),
    );
  withFormat(autoscale.command("ls"))
    .alias("list")
    .description("list autoscaled templates with their load")
    .option("--no-legend", "omit the heading")
    .action(async (_: unknown, command: Command) => (await actions()).list(context(command)));
  withFormat(autoscale.command("rm <template>"))
    .alias("remove")
    .description("remove a policy; the instances keep running")
    .action(async (template: string, _: unknown, command: Command) =>
      (await actions()).removePolicy(context(command), template),
    );
}
