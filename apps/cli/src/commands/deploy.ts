import type { JournalLine, PutRollout, RolloutInfo, RolloutRevision } from "@flotilla/client";
import { isActiveRollout } from "@flotilla/client/internal";
import {
  readDeployedFile,
  singleDrafts,
  unitArgument,
  warnOfIdleLinks,
} from "@flotilla/deploy/internal/units";
import type { Command } from "commander";
import { withOutcomes } from "../cluster-units/outcome.js";
import { podPathOf } from "../cluster-units/pod-arguments.js";
import { poll, type WaitOptions } from "../cluster-units/wait.js";
import {
  blocking,
  type GivenWaitOptions,
  waiting,
  waitOptions,
} from "../cluster-units/wait-options.js";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { numberOption } from "../options/number-option.js";
import { spanOption } from "../options/span-option.js";
import { formatOption, withFormat } from "../output/format-option.js";
import { machineNames } from "../output/machine-names.js";
import { table } from "../output/table.js";
import { reporting } from "../output/warnings.js";
import { folderArgument } from "../unit-actions/folder/argument.js";
import { refuseFolderMember } from "../unit-actions/unapplied-edit.js";

interface DeployOptions extends GivenWaitOptions {
  readonly atOnce: string;
  readonly healthy: string;
  readonly deadline: string;
  readonly canary: string;
  /** Absent unless `--revert` or `--no-revert` is given. */
  readonly revert?: boolean;
  readonly startFirst?: boolean;
  readonly checkpoint?: boolean;
  readonly atomic?: boolean;
  readonly message?: string;
}

type Optional = "surge" | "forceRevert";
type Strategy = Required<Omit<PutRollout, "content" | "accept" | Optional>> &
  Pick<PutRollout, Optional>;

interface RollbackOptions extends GivenWaitOptions {
  readonly to?: string;
  readonly revertProtection?: boolean;
}

/** Adds `deploy`, `promote` and `rollback`, the commands for rolling updates. */
export function addRollouts(program: Command, context: (command: Command) => Context): void {
  blocking(program.command("deploy <file>"))
    .description("roll out a new file to a unit or a template's instances, or a folder's changes")
    .option("--at-once <n>", "maximum number of units to update concurrently", "1")
    .option(
      "--healthy <span>",
      "time for which a unit must stay healthy before the next is updated",
      "5s",
    )
    .option("--deadline <span>", "time limit for a unit to become healthy", "5min")
    .option("--canary <n>", "pause after this many units until flotilla promote", "0")
    .option("--start-first", "run an extra instance on the new file before any other is stopped")
    .option(
      "--revert",
      "if a unit fails, roll back even onto data that its new image could write to",
    )
    .option("--no-revert", "if a unit fails, stop the rollout instead of rolling back")
    .option("--atomic", "if any unit of a folder fails, roll all back, as far as their data allows")
    .option("--message <text>", "describe a folder's revision in compose history")
    .option("--checkpoint", "keep a folder's data first, for compose rollback --data")
    .option("--no-checkpoint", "take no checkpoint of a folder's data, even before a new image")
    .addOption(formatOption())
    .action((file: string, options: DeployOptions, command: Command) =>
      deploy(context(command), file, options),
    );
  withFormat(waiting(program.command("rollout <unit>")))
    .description("show the latest rollout's progress; --wait waits until it finishes")
    .action(async (unit: string, options: GivenWaitOptions, command: Command) => {
      const own = context(command);
      const rollout = await own.api.rollout(unitArgument(unit).name.name);
      const isTurned = rollout.phase === "reverting";
      if (options.wait)
        await follow(own, rollout, { backwards: isTurned, ...waitOptions(options) });
      else await own.output.show(rollout, () => progressText(own, rollout));
    });
  blocking(program.command("promote <unit>"))
    .description("resume a rollout that is paused after its canaries")
    .addOption(formatOption())
    .action((unit: string, options: GivenWaitOptions, command: Command) =>
      turn(context(command), unit, "promote", options),
    );
  blocking(program.command("rollback <unit>"))
    .description("restore the previous version on all instances")
    .option("--to <revision>", "deploy this revision from flotilla history instead")
    .option("--revert-protection", "roll back even if a route or a volume loses a protection")
    .addOption(formatOption())
    .action((unit: string, options: RollbackOptions, command: Command) =>
      options.to === undefined
        ? turn(context(command), unit, "rollback", options)
        : deployRevision(context(command), unit, numberOption("--to", options.to, 1), options),
    );
  program
    .command("history <unit>")
    .description("list the deployed revisions of a unit or template")
    .addOption(formatOption())
    .action(async (unit: string, _: unknown, command: Command) => {
      const { api, output } = context(command);
      await output.show(await api.rolloutHistory(unitArgument(unit).name.name), historyText);
    });
}

async function turn(
  context: Context,
  unit: string,
  verb: "promote" | "rollback",
  options: RollbackOptions,
): Promise<void> {
  const { name } = unitArgument(unit).name;
  const { block, ...wait } = waitOptions(options);
  const rollout = await context.api.turnRollout(
    name,
    verb === "rollback" ? "revert" : "promote",
    options.revertProtection ? { keepProtection: false } : {},
  );
  for (const warning of rollout.warnings ?? []) context.warn(warning);
  // A project's service gets its earlier version from a new deployment, which goes forwards.
  const backwards = rollout.phase === "reverting" || rollout.phase === "reverted";
  if (block) await follow(context, rollout, { backwards, ...wait });
  else await context.output.show(rollout, () => `Triggered ${verb} of ${name}\n`);
}

async function deployRevision(
  context: Context,
  unit: string,
  wanted: number,
  options: RollbackOptions,
): Promise<void> {
  const { name } = unitArgument(unit).name;
  const { block, ...wait } = waitOptions(options);
  const revisions = await context.api.rolloutHistory(name);
  const content = revisions.find(({ revision }) => revision === wanted)?.content;
  if (content === undefined) {
    throw new CliError(`cannot roll back ${name}: it has no revision ${wanted}`, {
      code: "not-found",
      hint: `its revisions are ${revisions.map(({ revision }) => revision).join(", ")}`,
    });
  }
  const rollout = await context.api.putRollout(
    name,
    { content },
    { keepProtection: !options.revertProtection },
  );
  for (const warning of rollout.warnings ?? []) context.warn(warning);
  if (block) await follow(context, rollout, { backwards: false, ...wait });
  else await context.output.show(rollout, () => `Triggered rollback of ${name}\n`);
}

function historyText(revisions: readonly RolloutRevision[]): string {
  const rows = revisions.map(({ revision, hash, phase }) => [
    `${revision}`,
    hash.slice(0, 7),
    phase,
  ]);
  return table([["REVISION", "HASH", "ROLLOUT"], ...rows]);
}

async function deploy(context: Context, file: string, options: DeployOptions): Promise<void> {
  const folder = await folderArgument(context.api, "deploy", [file]);
  if (folder !== undefined) return deployDirectory(context, folder, options);
  for (const name of ["checkpoint", "atomic", "message"] as const) {
    if (options[name]) throw new CliError(`--${name} needs a folder`, { exitCode: 2 });
  }

  const unit = unitArgument(podPathOf(file) ?? file);
  const content = readDeployedFile(unit);
  if (content === undefined) {
    throw new CliError(`there is no file ${unit.path}`, {
      code: "unknown-unit",
      hint: "give the path of the new unit file",
    });
  }
  const strategy = strategyOf(options);
  await refuseFolderMember(context.api, unit);
  await warnOfIdleLinks(reporting(context), singleDrafts(unit, content));
  await rollOut(context, unit.name.name, { content, ...strategy }, options);
}

async function deployDirectory(
  context: Context,
  folder: string,
  options: DeployOptions,
): Promise<void> {
  const strategy = strategyOf(options);
  if (strategy.canaries !== 0 || strategy.atOnce !== 1 || strategy.surge) {
    throw new CliError("--at-once, --canary and --start-first do not apply to a folder", {
      hint: "a folder's units are updated in the order of their start",
      exitCode: 2,
    });
  }

  const { healthyMs, deadlineMs, revert, forceRevert } = strategy;
  const { checkpoint, atomic, message } = options;
  if (atomic && !revert)
    throw new CliError("--atomic cannot be used with --no-revert", { exitCode: 2 });
  const settings = { healthyMs, deadlineMs, revert, forceRevert, checkpoint, atomic, message };
  const { deployFolder } = await import("../unit-actions/folder/deploy.js");
  return withOutcomes(context, (own) =>
    deployFolder(own, folder, { ...waitOptions(options), ...settings, verb: "deploy" }),
  );
}

function strategyOf(options: DeployOptions): Strategy {
  return {
    atOnce: numberOption("--at-once", options.atOnce, 1),
    healthyMs: spanOption("--healthy", options.healthy),
    deadlineMs: spanOption("--deadline", options.deadline),
    canaries: numberOption("--canary", options.canary),
    revert: options.revert ?? true,
    ...(options.revert && { forceRevert: true }),
    ...(options.startFirst && { surge: true }),
  };
}

async function rollOut(
  context: Context,
  name: string,
  request: PutRollout,
  options: DeployOptions,
): Promise<void> {
  const rollout = await context.consent.send((acceptance) =>
    context.api.putRollout(name, { ...request, ...acceptance }),
  );
  for (const warning of rollout.warnings ?? []) context.warn(warning);
  const { block, ...wait } = waitOptions(options);
  if (block) await follow(context, rollout, { backwards: false, ...wait });
  else await context.output.show(rollout, () => `Triggered deploy of ${rollout.name}\n`);
}

/** Prints a rollout's progress until it ends or pauses. */
async function follow(
  context: Context,
  first: RolloutInfo,
  // The cluster enforces the rollout's deadlines.
  { backwards, ...wait }: WaitOptions & { readonly backwards: boolean },
): Promise<void> {
  const { api, output } = context;
  const { name } = first;
  const began = Date.now();
  let reported = -1;
  const states = api.followRollout(first);
  const last = await poll(
    context,
    `the rollout of ${name}`,
    { attempts: 0, ...wait },
    async (report) => {
      const now = (await states.next()).value as RolloutInfo;
      // Instances may be added meanwhile.
      const total = now.units.length;
      const updated = now.units.filter((unit) => unit.updated).length;
      if (updated !== reported) await report(`${name}: ${updated} of ${total} updated\n`);
      reported = updated;
      if (!isActiveRollout(now)) return { value: now };
      const why = now.reason === "" ? "" : `: ${now.reason}`;
      return { waiting: `it is ${now.phase}${why}`, share: updated / total };
    },
  );
  await output.show(last, endText);
  if (backwards && last.phase !== "reverted") {
    throw new CliError(`${name} was not rolled back: its rollout is ${last.phase}`, {
      code: "rollout-failed",
      hint: `see flotilla status; flotilla rollback ${name} continues with the remaining units`,
    });
  }
  if (last.phase === "failed" || (last.phase === "reverted" && !backwards)) {
    const details = "see flotilla status and flotilla journal for details";
    const wayBack = `to start the previous version on the data as it is now, run flotilla rollback ${name}`;
    throw new CliError(`${name} was not deployed: ${last.reason}`, {
      code: "rollout-failed",
      details: await lastWords(context, last, began),
      hint: last.failure?.newerData === undefined ? details : wayBack,
    });
  }
}

/** Lists each unit and whether it has the new file. A global unit gets one row per machine. */
async function progressText(context: Context, rollout: RolloutInfo): Promise<string> {
  const nameOf = await machineNames(context);
  const rows = rollout.units.map(({ name, machine, updated }) => [
    name,
    ...(machine === undefined ? [] : [nameOf(machine)]),
    updated ? "new" : "old",
  ]);
  if (rollout.surge !== undefined) rows.push([rollout.surge, "extra"]);
  return `${table(rows)}${endText(rollout)}`;
}

function endText({ name, phase, reason }: RolloutInfo): string {
  const end = `Rollout of ${name} is ${phase}${reason ? `: ${reason}` : ""}\n`;
  if (phase !== "paused") return end;
  return `${end}Continue with flotilla promote ${name}, or undo it with flotilla rollback ${name}\n`;
}

/** The number of journal lines shown for a failed unit, and the number searched for them. */
const LINES = 3;
const LINES_BACK = 50;

/**
 * Returns the last output of the unit that failed the rollout, without the later lines of the
 * restored version.
 */
async function lastWords(
  { api }: Context,
  { failure }: RolloutInfo,
  began: number,
): Promise<string[]> {
  const unit = failure?.container ?? failure?.unit;
  const machine = failure?.machine;
  if (unit === undefined || machine === undefined) return [];
  const lines: JournalLine[] = [];
  try {
    for await (const line of api.journal(unit, { lines: LINES_BACK, since: began, machine })) {
      lines.push(line);
    }
  } catch {
    // The unit has no machine, or its machine does not respond. The reason is still reported.
    return [];
  }
  return wordsOfFailed(lines);
}

/** Returns the last lines of the most recent failed main process, followed by its exit message. */
export function wordsOfFailed(lines: readonly JournalLine[]): string[] {
  const ends = lines.flatMap(({ event }, at) =>
    event === "completed" || event === "terminated" || event === "crashed" ? [at] : [],
  );
  // An exit by SIGTERM is a requested stop, not a failure.
  const last = ends.findLastIndex((at) => lines[at]?.event !== "terminated");
  const end = ends[last];
  if (end === undefined) return [];
  const own = lines
    .slice((ends[last - 1] ?? -1) + 1, end)
    .filter(({ source }) => source !== "supervisor");
  return [...own.slice(-LINES), ...lines.slice(end, end + 1)].map(({ message }) => message);
}
