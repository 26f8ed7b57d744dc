import type {
  DesiredState,
  PutUnit,
  PutUnitResult,
  UnitDetail,
  UnitInfo,
  Warning,
} from "@flotilla/client";
import type { PreparedFolder } from "@flotilla/deploy/internal";
import type { Draft } from "@flotilla/deploy/internal/units";
import {
  claimingFolder,
  companionsOf,
  folderOf,
  isContainerPath,
  isSameFile,
  podFileOf,
  readTemplateFile,
  readUnitFile,
  singleDrafts,
  type UnitArgument,
  unitArgument,
  warnOfIdleLinks,
} from "@flotilla/deploy/internal/units";
import { isOneOf } from "@flotilla/internal";
import { attemptAll } from "../cluster-units/attempt-all.js";
import {
  attempt,
  placeOf,
  placeText,
  type UnitContext,
  type UnitOutcome,
} from "../cluster-units/outcome.js";
import { podsFirst, withTheirContainers } from "../cluster-units/pod-arguments.js";
import {
  shareBefore,
  untilEverywhere,
  untilReached,
  untilStopped,
  type WaitOptions,
} from "../cluster-units/wait.js";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { reporting } from "../output/warnings.js";
import { findTemplateSource, instanceContent } from "../unit-files/instance-content.js";
import { confirmStop } from "./confirm-stop.js";
import { reportStarts } from "./report-starts.js";
import { prepareSilently, unappliedEdit } from "./unapplied-edit.js";

export interface DesireOptions extends WaitOptions {
  readonly block: boolean;
  /** Units that are known to have reached the state, and need no further request. */
  readonly reached?: ReadonlySet<UnitInfo>;
  /** The command's name, such as `start`. */
  readonly verb: string;
}

interface PutOptions {
  readonly replace: boolean;
  /** Collects the files of the units, whose dependencies are checked once all are in the cluster. */
  readonly files: Draft[];
}

/** `submit`, `load` and `start`: creates units that are missing, and sets their desired state. */
export async function raiseState(
  context: UnitContext,
  args: readonly string[],
  desired: DesiredState,
  options: DesireOptions & { readonly replace: boolean },
): Promise<void> {
  const { first, containers } = await podsFirst(context.api, args, options.replace);
  const putting: PutOptions = { replace: options.replace, files: [] };
  const units = await attemptAll(context, first, (own, argument) =>
    desired === "launched" && argument.name.isTemplate && isContainerPath(argument.path)
      ? putFirstInstance(own, argument, putting)
      : put(own, argument, desired, putting),
  );
  units.push(
    ...(await attemptAll(context, containers, (own, one) => put(own, one, desired, putting))),
  );
  await warnOfIdleLinks(reporting(context), putting.files, {
    onlyHandlers: desired === "inactive",
  });

  const companions = desired === "launched" ? await companionsOf(context, units, "start") : [];
  for (const name of companions) units.push((await context.api.put(name, { desired })).unit);
  await report(context, await withTheirContainers(context.api, units), desired, options);
}

/** `stop` and `unload`: sets the desired state of existing units. */
export async function lowerState(
  context: UnitContext,
  args: readonly string[],
  desired: DesiredState,
  options: DesireOptions,
): Promise<void> {
  const units = await takeAll(context, args, desired);
  const companions = desired === "loaded" ? await companionsOf(context, units, "stop") : [];
  units.push(...(await takeAll(context, companions, desired)));
  const done = await report(context, units, desired, options);
  if (done.length === 0) return;
  const did = desired === "loaded" ? "stopped" : "unloaded";
  context.note(`Successfully ${did} units [${done.join(" ")}].`);
}

/** Lowers the desired state of units, without waiting for them. */
export function takeAll(
  context: UnitContext,
  args: readonly string[],
  desired: DesiredState,
): Promise<UnitInfo[]> {
  return attemptAll(context, args, (own, { name: { name } }) => take(own, name, desired));
}

async function take(
  context: UnitContext,
  name: string,
  desired: DesiredState,
): Promise<UnitInfo | undefined> {
  const known = await context.api.findUnit(name);
  if (known === undefined) {
    await failUnknown(context, name);
    return undefined;
  }
  // Stopping an inactive unit would load it on a machine.
  if (desired === "loaded" && known.desired === "inactive") {
    throw new CliError(`unit ${name} is not loaded, so there is nothing to stop`, {
      code: "not-loaded",
      hint: instancesHint("stop", name),
    });
  }
  const unit = printWarnings(context, await context.api.put(name, { desired }));
  // The change can take the unit from a machine that still runs it.
  return { ...unit, ...(known.mayRunOn && { mayRunOn: known.mayRunOn }) };
}

/**
 * Commands that read units treat `web@` as all instances; commands that change units treat it as
 * the template.
 */
function instancesHint(verb: string, name: string): string | undefined {
  const [, prefix] = /^(.*@)\.\w+$/.exec(name) ?? [];
  return prefix && `it is a template: flotilla ${verb} '${prefix}*' selects its instances`;
}

/** Records the failure for a name that no unit in the cluster has. */
export async function failUnknown(
  { failures, outcomes }: UnitContext,
  name: string,
): Promise<void> {
  await outcomes.add({ unit: name, result: "unknown" });
  const hint = "flotilla list-unit-files lists the units";
  failures.push(new CliError(`unit ${name} is not in the cluster`, { code: "unknown-unit", hint }));
}

async function put(
  context: UnitContext,
  unit: UnitArgument,
  desired: DesiredState,
  options: PutOptions,
): Promise<UnitInfo> {
  const { name } = unit.name;
  const { body, known, unapplied, folder } = await putRequest(context, unit, desired, options);
  await provideFolder(context, folder);
  if (unapplied !== undefined) context.failures.push(unapplied);
  if (options.replace && known !== undefined && known.content === body.content) {
    await context.output.say(`Found same Unit(${name}) in Registry, nothing to do\n`);
  }
  const replaces = body.content !== undefined && known?.content !== body.content;
  if (known?.current === "launched" && replaces && body.desired === "launched") {
    context.note(`unit ${name} is running and will be restarted with the new content`);
  }

  // Without a file, a second request for `loaded` stops a unit that a socket or a dependency has started.
  const staysLoaded =
    known?.desired === "loaded" && body.desired === "loaded" && body.content === undefined;
  const again = runsAgain(known, desired);
  const result = staysLoaded
    ? { unit: known, warnings: [] }
    : await putAccepted(context, name, { ...body, ...(again && { again }) });
  options.files.push(...singleDrafts(unit, body.content ?? known?.content ?? ""));
  return printWarnings(context, result);
}

/** Sends the variables, uploads and volumes that a folder's unit needs. */
async function provideFolder(context: Context, folder: PreparedFolder | undefined): Promise<void> {
  if (folder === undefined) return;
  await context.consent.require(folder.consequences);
  await folder.provide();
}

/** Writes a unit, once the consequences of its file are accepted. */
function putAccepted(
  { api, consent }: UnitContext,
  name: string,
  body: PutUnit,
): Promise<PutUnitResult> {
  return consent.send((acceptance) => api.put(name, { ...body, ...acceptance }));
}

/** Tells whether a request must repeat a unit's run. As in systemctl, `start` runs a completed unit again. */
export function runsAgain(unit: UnitInfo | undefined, desired: DesiredState): boolean {
  const run = unit?.run;
  return desired === "launched" && run?.type === "succeeded" && isOneOf(run.as, ["job", "local"]);
}

/** `start web@.container` or `web@.pod` submits the template and starts its first instance. */
async function putFirstInstance(
  context: UnitContext,
  template: UnitArgument,
  options: PutOptions,
): Promise<UnitInfo> {
  const { body, folder } = await putRequest(context, template, "inactive", options);
  await provideFolder(context, folder);
  const { name, prefix } = template.name;
  await putAccepted(context, name, body);
  context.note(
    `${name} is a template: starting ${prefix}@1; flotilla scale ${prefix}@ N runs more`,
  );
  const first = unitArgument(template.path.replace(/@(?=\.\w+$)/, "@1"));
  return put(context, first, "launched", options);
}

/** The command that requests each state, from the lowest state to the highest. */
const VERBS = { inactive: "submit", loaded: "load", launched: "start" } as const;
const STATES = Object.keys(VERBS);

/** A request for a unit, and the cluster's version of that. */
export interface PutRequest {
  readonly body: PutUnit;
  readonly known: UnitDetail | undefined;
  /** The error to end with, because the request leaves out an edit of the local files. */
  readonly unapplied?: CliError | undefined;
  /** The folder that the content is from, if the request creates one of its units. */
  readonly folder?: PreparedFolder;
}

/**
 * Builds the request for `submit`, `load` or `start`. As in fleetctl, the content comes from the
 * local file, else the cluster's template, else a local template.
 *
 * If the cluster's file differs from the local one, it is replaced only with --replace, and only if
 * the unit's desired state is not higher than the requested one. So `submit` never restarts a unit.
 */
export async function putRequest(
  context: Context,
  unit: UnitArgument,
  desired: DesiredState,
  { replace }: { readonly replace: boolean },
): Promise<PutRequest> {
  const known = await context.api.findUnit(unit.name.name);
  const file = readUnitFile(unit);
  if (known === undefined) {
    const hasFile = (file ?? readTemplateFile(unit)) !== undefined;
    const ofFolder = hasFile ? await folderUnitRequest(context, unit, desired) : undefined;
    if (ofFolder !== undefined) return ofFolder;
    if (file === undefined) return newInstanceRequest(context, unit, desired);
    return { body: { content: file, desired, replace }, known };
  }

  // Submitting an existing unit must not stop it.
  const wanted = desired === "inactive" ? known.desired : desired;
  const isBusy = STATES.indexOf(known.desired) > STATES.indexOf(desired);
  if (file !== undefined && folderOf(known) === undefined) {
    const isSame = isSameFile(known, file);
    // A container in a pod is changed only through the pod's file.
    if (known.pod !== undefined && (isSame || replace) && podFileOf(file)) {
      return { body: { desired: wanted }, known };
    }
    if (isSame || (replace && !isBusy)) {
      // An unchanged file keeps its pins: only `deploy` looks for a tag that has moved.
      return { body: { content: isSame ? known.content : file, desired: wanted, replace }, known };
    }
  }

  const fix = isBusy ? `${VERBS[known.desired]} --replace` : "--replace";
  const unapplied = await unappliedEdit(context, unit, known, fix);
  return { body: { desired: wanted }, known, unapplied };
}

/** Returns the request that creates a unit as its folder would, if a folder has claimed it. */
async function folderUnitRequest(
  context: Context,
  unit: UnitArgument,
  desired: DesiredState,
): Promise<PutRequest | undefined> {
  const directory = await claimingFolder(context.api, unit);
  if (directory === undefined) return undefined;

  const folder = await prepareSilently(context, directory);
  const wanted = folder.units.find(({ name }) => name === unit.name.name);
  return wanted && { body: { content: wanted.content, desired }, known: undefined, folder };
}

async function newInstanceRequest(
  context: Context,
  unit: UnitArgument,
  desired: DesiredState,
): Promise<PutRequest> {
  const body = { content: await instanceContent(context.api, unit), desired };
  const hasLocalTemplate = readTemplateFile(unit) !== undefined;
  const stored = hasLocalTemplate
    ? await findTemplateSource(context.api, unit.name.template!)
    : undefined;
  const unapplied = stored && (await unappliedEdit(context, unit, stored));
  return { body, known: undefined, unapplied };
}

function printWarnings(
  { warn }: Context,
  { unit, warnings }: { readonly unit: UnitInfo; readonly warnings: readonly Warning[] },
): UnitInfo {
  for (const warning of warnings) warn(warning);
  return unit;
}

/** Waits for units and reports each outcome. Returns the names of those that reached the state. */
export async function report(
  context: UnitContext,
  units: readonly UnitInfo[],
  desired: DesiredState,
  options: DesireOptions,
): Promise<string[]> {
  const { outcomes } = context;
  const { verb } = options;
  const started: UnitInfo[] = [];
  const done: string[] = [];
  for (const [index, unit] of units.entries()) {
    const { name } = unit;
    // `submit` did not change the unit's desired state.
    if (desired === "inactive" && unit.desired !== "inactive") {
      await outcomes.add({ unit: name, result: "unchanged" });
      continue;
    }
    if (!isWaitedFor(unit, options)) {
      const text = `Triggered ${unit.global ? "global " : ""}unit ${name} ${verb}\n`;
      await outcomes.add({ unit: name, result: "triggered" }, text);
      continue;
    }
    const wait = { ...options, share: shareBefore(index, units) };
    const reached = options.reached?.has(unit)
      ? [unit]
      : await attempt(context, name, () => untilDone(context, unit, wait));
    if (reached === undefined) continue;
    done.push(name);
    if (desired === "launched") started.push(...reached);
    else for (const now of reached) await reportReached(context, now, desired);
  }
  await reportStarts(context, started, options);
  return done;
}

async function reportReached(
  context: UnitContext,
  unit: UnitInfo,
  desired: DesiredState,
): Promise<void> {
  const result = unit.current ?? desired;
  const outcome: UnitOutcome = { unit: unit.name, result, ...(await placeOf(context, unit)) };
  await context.outcomes.add(
    outcome,
    `Unit ${unit.name} ${result}${await placeText(context, outcome)}\n`,
  );
}

function isWaitedFor({ global }: UnitInfo, { block, isThorough = false }: DesireOptions): boolean {
  return global ? isThorough : block;
}

/**
 * Waits for a unit and returns it. A global unit that is being loaded or started is returned once
 * per machine.
 */
async function untilDone(
  context: Context,
  unit: UnitInfo,
  options: DesireOptions,
): Promise<readonly UnitInfo[]> {
  const reached = await untilState(context, unit, options);
  if (isOneOf(options.verb, ["stop", "unload"]) && unit.mayRunOn?.length) {
    confirmStop(context, unit, await context.api.downMachines());
  }
  return reached;
}

async function untilState(
  context: Context,
  { name, desired, global }: UnitInfo,
  options: DesireOptions,
): Promise<readonly UnitInfo[]> {
  if (options.verb === "stop") return [await untilStopped(context, name, options)];
  if (global) return untilEverywhere(context, name, desired, options);
  return [await untilReached(context, name, desired, options)];
}
