import type { Client, Consequence, UnitInfo } from "@flotilla/client";
import { secondWriter } from "@flotilla/client/internal";
import {
  dropInOwner,
  hasContainerSection,
  instanceDropIns,
  readTemplateFile,
  readUnitFile,
  unitArgument,
} from "@flotilla/deploy/internal/units";
import { INSTANCES_MAX } from "@flotilla/internal";
import { loadUnit, parseUnitFile } from "@flotilla/units";
import type { UnitContext } from "../cluster-units/outcome.js";
import { podPathOf, withTheirContainers } from "../cluster-units/pod-arguments.js";
import { poll, type WaitOptions } from "../cluster-units/wait.js";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { raiseState, report } from "./desire.js";
import { destroy, reportRemovals } from "./destroy.js";

/** After this many listings without progress, the remaining instances are awaited one by one. */
const STALLED_POLLS = 20;

type ScaleOptions = WaitOptions & { readonly block: boolean };

/**
 * `flotilla scale`: runs instances 1 to `count` of a template, and destroys those with higher
 * numbers.
 */
export async function scale(
  context: UnitContext,
  arg: string,
  count: string,
  options: ScaleOptions,
): Promise<void> {
  const { missing, surplus, consequences } = await instancesToScale(context, arg, count);
  // Instances with local files start without the scale route, which would refuse them.
  await context.consent.require(consequences);
  const template = unitArgument(podPathOf(arg) ?? arg).name.name;
  if (missing.length + surplus.length === 0)
    context.output.say(`${template} has ${count} instances\n`);
  let hasFailed = false;
  // If instances are both added and removed, the new ones must run first.
  const startsHere =
    missing.length > 0 &&
    (surplus.length > 0 || (await needsLocalFiles(context.api, template, missing)));
  if (startsHere) {
    const push = (...errors: unknown[]): void => {
      hasFailed = true;
      context.failures.push(...errors);
    };
    const starting = { ...options, replace: false, verb: "start" };
    await raiseState({ ...context, failures: { push } }, missing, "launched", starting);
  }
  // The route would create an instance whose local file was refused from the template instead.
  if (hasFailed) return destroy(context, surplus, options);
  // It also starts and removes the instances' sidekicks.
  const { start, remove } = await context.consent.send((acceptance) =>
    context.api.scaling.scale(template, { count: Number(count), ...acceptance }),
  );
  if (start.length > 0) await reportLaunches(context, start, options);
  await reportRemovals(
    context,
    remove.map((name) => ({ name })),
    options,
  );
}

/** Tells whether any of the instances has a file that the cluster cannot derive from its template. */
async function needsLocalFiles(
  api: Client,
  template: string,
  paths: readonly string[],
): Promise<boolean> {
  const stored = await api.findUnit(template);
  if (stored === undefined) return true;
  const isContainer = hasContainerSection(stored.content);
  return paths.map(unitArgument).some((unit) => {
    const dropIns = instanceDropIns(dropInOwner(unit, isContainer));
    return dropIns.length > 0 || readUnitFile(unit) !== undefined;
  });
}

/** Waits for all instances with one request per poll. */
async function reportLaunches(
  context: UnitContext,
  names: readonly string[],
  options: ScaleOptions,
): Promise<void> {
  const { block, attempts, deadline = Infinity } = options;
  const wanted = new Set(names);
  const isReached = ({ current, global }: UnitInfo): boolean => current === "launched" && !global;
  let [before, still] = [0, 0];
  const units = await poll(context, "the instances to be launched", {}, async () => {
    const own = (await context.api.units()).filter(({ name }) => wanted.has(name));
    const left = own.filter((unit) => !isReached(unit) && !unit.global).length;
    [before, still] = [left, left === before ? still + 1 : 0];
    const isOver = !block || attempts || still >= STALLED_POLLS || performance.now() >= deadline;
    if (left === 0 || isOver) return { value: new Map(own.map((unit) => [unit.name, unit])) };
    return { waiting: `${left} of ${own.length} are not yet`, share: 1 - left / own.length };
  });
  const launched = names.flatMap((name) => units.get(name) ?? []);
  const ordered = await withTheirContainers(context.api, launched);
  const reached = new Set(ordered.filter(isReached));
  await report(context, ordered, "launched", { ...options, reached, verb: "start" });
}

/** Returns the instances to start, those to destroy in descending order, and the consequences. */
export async function instancesToScale(
  { api }: Context,
  arg: string,
  count: string,
): Promise<{
  readonly missing: string[];
  readonly surplus: readonly string[];
  readonly consequences: readonly Consequence[];
}> {
  const { name: template, path } = unitArgument(podPathOf(arg) ?? arg);
  if (!template.isTemplate) {
    throw new CliError(`${template.name} is not a template`, {
      hint: "give a template name such as web@",
      exitCode: 2,
    });
  }
  if (!/^\d+$/.test(count)) {
    throw new CliError(`"${count}" is not a number of instances`, { exitCode: 2 });
  }
  const wanted = Number(count);
  if (wanted > INSTANCES_MAX) {
    const message = `cannot scale ${template.name} to ${count}: the limit is ${INSTANCES_MAX} instances`;
    throw new CliError(message, { exitCode: 2 });
  }
  const { start, remove, consequences = [] } = await api.scaling.plan(template.name, wanted);
  // Keep the argument's directory, so that the template's file is found there.
  const asGiven = (name: string): string =>
    path.replace(/@(?=\.\w+$)/, name.slice(name.lastIndexOf("@"), name.lastIndexOf(".")));

  const addsSecond = wanted >= 2 && wanted - start.length < 2;
  const local = addsSecond ? await localSecondWriter(api, template.name, path) : undefined;
  const isNew = local !== undefined && !consequences.some(({ name }) => name === local.name);
  return {
    missing: start.map(asGiven),
    surplus: remove,
    consequences: isNew ? [...consequences, local] : consequences,
  };
}

/** Returns the consequence of a second instance of a template that is only a local file, unknown to the cluster's plan. */
async function localSecondWriter(
  api: Client,
  template: string,
  path: string,
): Promise<Consequence | undefined> {
  const models = [1, 2].map((number) => {
    const unit = unitArgument(path.replace(/@(?=\.\w+$)/, `@${number}`));
    const content = readUnitFile(unit) ?? readTemplateFile(unit);
    return content === undefined
      ? undefined
      : loadUnit(unit.name.name, parseUnitFile(content)).unit;
  });
  const found = secondWriter(template, models);
  return found && (await api.findUnit(template)) === undefined ? found : undefined;
}
