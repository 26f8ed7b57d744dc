import type { DesiredState, UnitInfo } from "@flotilla/client";
import type { Command } from "commander";
import { type UnitContext, withOutcomes } from "../cluster-units/outcome.js";
import { withoutPatterns } from "../cluster-units/selection.js";
import { blocking, type GivenWaitOptions, waitOptions } from "../cluster-units/wait-options.js";
import type { ContextOf } from "../command-context.js";
import { CliError } from "../errors.js";
import { ignored } from "../options/global-options.js";
import { withFormat } from "../output/format-option.js";
import { lowerState, raiseState } from "../unit-actions/desire.js";
import { destroy } from "../unit-actions/destroy.js";
import { folderArgument } from "../unit-actions/folder/argument.js";
import { destroyFolder, stopFolder } from "../unit-actions/folder/stop.js";
import { reload } from "../unit-actions/reload.js";
import { restart } from "../unit-actions/restart.js";
import { scale } from "../unit-actions/scale.js";
import { reportUnappliedEdits } from "../unit-actions/unapplied-edit.js";

/** Adds `submit`, `load`, `start`, `stop`, `unload`, `destroy`, `restart`, `reload` and `scale`. */
export function addUnitVerbs(program: Command, context: ContextOf): void {
  type Options = GivenWaitOptions & { readonly replace: boolean };
  const bring = (verb: string, what: string, state: DesiredState): void => {
    blocking(ofUnits(program, verb).description(what))
      .option("--replace", "replace the cluster's unit file if the local file differs", false)
      .addOption(ignored("--sign"))
      .action((units: string[], options: Options, command: Command) => {
        const { replace } = options;
        const wait = { ...waitOptions(options), replace, verb };
        return withOutcomes(context(command), async (own) => {
          const folder = await folderArgument(own.api, verb, units);
          if (folder === undefined) return raiseState(own, units, state, wait);
          // Imported lazily, because it loads the Compose converter.
          const { startFolder } = await import("../unit-actions/folder/deploy.js");
          await startFolder(own, folder, wait);
        });
      });
  };
  /**
   * Sets the action of a command on existing units. Patterns expand to the units that pass
   * `isMeant`.
   */
  const change = (
    command: Command,
    run: (context: UnitContext, units: string[], options: GivenWaitOptions) => Promise<void>,
    isMeant?: (unit: UnitInfo) => boolean,
  ): void => {
    command.action((units: string[], options: GivenWaitOptions, self: Command) =>
      withOutcomes(context(self), async (own) => {
        const verb = self.name();
        const folder = await folderArgument(own.api, verb, units);
        if (folder !== undefined) {
          const end = verb === "stop" ? stopFolder : destroyFolder;
          return end(own, folder, { ...waitOptions(options), verb });
        }
        const isLowering = verb === "stop" || verb === "unload";
        await run(own, await withoutPatterns(own, units, { isMeant, isLowering }), options);
        if (verb === "restart" || verb === "reload") await reportUnappliedEdits(own, units);
      }),
    );
  };
  const take = (verb: string, what: string, state: DesiredState): void =>
    change(
      blocking(ofUnits(program, verb).description(what)),
      (own, units, options) => lowerState(own, units, state, { ...waitOptions(options), verb }),
      ({ desired }) => desired !== "inactive",
    );
  bring("submit", "upload unit files to the cluster", "inactive");
  bring("load", "schedule units to machines without starting them", "loaded");
  bring("start", "schedule and start units, or a folder of them", "launched");
  take("stop", "stop units or a folder; they stay loaded on their machines", "loaded");
  take("unload", "stop units and unschedule them", "inactive");
  change(
    blocking(ofUnits(program, "destroy").description("remove units or a folder from the cluster")),
    (own, units, options) => destroy(own, units, waitOptions(options)),
  );
  change(
    blocking(ofUnits(program, "restart")).description(
      "restart units, or a template's instances in turn; start those that do not run",
    ),
    (own, units, options) => restart(own, units, waitOptions(options)),
    ({ desired }) => desired !== "inactive",
  );
  change(
    ofUnits(program, "reload").description(
      "run the ExecReload= of units, or of a template's instances in turn",
    ),
    reload,
    ({ desired }) => desired === "launched",
  );
  program.command("verify [units...]", { hidden: true }).action(() => {
    throw new CliError("accepted for fleetctl compatibility; units are not signed", {
      exitCode: 2,
    });
  });
}

/**
 * Adds a command that takes any number of units. As in fleetctl, an empty list is not an error,
 * because scripts may pass one.
 */
function ofUnits(program: Command, verb: string): Command {
  return withFormat(program.command(`${verb} [units...]`)).hook("preAction", (_, command) => {
    if (command.args.length === 0) process.stderr.write("No units given\n");
  });
}

export function addScale(program: Command, context: ContextOf): void {
  withFormat(blocking(program.command("scale <template> <count>")))
    .description("set the number of instances of a template: scale web@ 5")
    .action((template: string, count: string, options: GivenWaitOptions, command: Command) =>
      withOutcomes(context(command), async (own) => {
        await scale(own, template, count, waitOptions(options));
        await reportUnappliedEdits(own, [template]);
      }),
    );
}
