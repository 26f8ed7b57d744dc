/** `start` and `deploy` of a folder. They make the requests that the commands for single units would. */
import type { DesiredState, PlanRequest } from "@flotilla/client";
import { parseUnitName } from "@flotilla/units";
import type { UnitContext } from "../../cluster-units/outcome.js";
import { withTheirContainers } from "../../cluster-units/pod-arguments.js";
import { poll } from "../../cluster-units/wait.js";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { isJob } from "../../folder-compiler/graph.js";
import { asDeployed, type DeployedUnit } from "../../folder-plan/deployed.js";
import { type PreparedFolder, prepareFolder, type WantedUnit } from "../../folder-plan/prepare.js";
import { printable } from "../../output/printable.js";
import { type DesireOptions, report } from "../desire.js";
import { destroy } from "../destroy.js";
import { stopInOrder } from "./stop.js";

/** The options of {@link applyFolder}. */
export interface ApplyOptions extends DesireOptions {
  /** Edited and removed files apply. Otherwise they are an error. */
  readonly replace: boolean;
  /** Gives a running unit a file, and waits until it is healthy. Without it, the file is just replaced. */
  readonly rollOut?: (unit: string, content: string) => Promise<void>;
}

const STATES: readonly DesiredState[] = ["inactive", "loaded", "launched"];

/** Brings the cluster in line with a directory. Running it again continues after an interruption. */
export async function applyFolder(
  context: UnitContext,
  directory: string,
  options: ApplyOptions,
): Promise<void> {
  const prepared = await prepareFolder(context, directory);
  const { units, removed } = prepared;
  if (!options.replace) refuseEdits(directory, prepared);
  await checkPlan(context, directory, prepared);
  await context.output.say(pathsText(prepared));
  using _uploads = await prepared.provide();

  // A missing image or secret shows when a file is submitted, so that comes before anything stops.
  const added = units.filter(({ known }) => known === undefined);
  for (const unit of added) await putFile(context, unit, "inactive");

  // The removed units free their ports now. They go last, because others may still be tied to them.
  await stopInOrder(context, removed, options);
  const running = units.filter(({ known }) => known?.desired === "launched");
  const templates = units.filter(({ name }) => parseUnitName(name).isTemplate);
  const idle = units.filter((unit) => !running.includes(unit) && !templates.includes(unit));
  for (const unit of idle) await replaceIdle(context, unit, options);

  const raised = idle.filter((unit) => !isTimer(unit));
  for (const unit of inRequestOrder(raised)) await raise(context, unit);
  for (const unit of running) await update(context, unit, options);
  // `scale` must not get a file with which an instance has failed.
  for (const unit of templates) await replaceIdle(context, unit, options);
  await destroy(context, namesOf(removed), options);

  // An update may have stopped the units that depend on it. A timer must find its job's last file.
  for (const unit of [...running, ...idle.filter(isTimer)]) await raise(context, unit);
  for (const name of prepared.containers) await raise(context, { name, desired: "launched" });
  await reportStates(context, units, options);
}

/** Throws if the cluster uses other files than the folder. */
export function refuseEdits(directory: string, { units, removed }: PreparedFolder): void {
  // A first start that has failed may have left some files, of which none is in use.
  const deployed = [...units.flatMap(({ known }) => known ?? []), ...removed];
  if (deployed.every(({ desired }) => desired === "inactive")) return;

  const details = [
    ...units.filter(({ isEdited }) => isEdited).map(({ name }) => `${name} has changed`),
    ...removed.map(({ name }) => `${name} is no longer in the folder`),
  ];
  if (details.length === 0) return;
  throw new CliError(`cannot start ${directory}: the cluster has another version of it`, {
    code: "unit-differs",
    details,
    hint: `flotilla deploy ${directory} applies the changes, and flotilla plan deploy ${directory} shows them`,
  });
}

/** Returns the request that simulates {@link applyFolder}. */
export function planRequestOf({ units, removed }: PreparedFolder): PlanRequest {
  return {
    units: units.map(({ name, content, desired, known }) => {
      const stays = known !== undefined && !needsRequest(desired, known);
      return { name, content, ...(!stays && { desired }) };
    }),
    destroy: namesOf(removed),
  };
}

/** Explains the treatment of each local path. */
export function pathsText({ pathRows }: PreparedFolder): string {
  return pathRows.map(([verb, path, why]) => `${printable(`${verb} ${path}: ${why}`)}\n`).join("");
}

/** Has the cluster check all files. Throws if a unit would lose its machine and find no other. */
async function checkPlan(
  { api }: Context,
  directory: string,
  prepared: PreparedFolder,
): Promise<void> {
  const { waiting } = await api.plan(planRequestOf(prepared));
  const placed = namesOf(prepared.units.filter(({ known }) => known?.target !== undefined));
  const stranded = waiting.filter(({ unit }) => placed.includes(unit));
  if (stranded.length === 0) return;
  throw new CliError(`cannot deploy ${directory}: some of its units would have no machine`, {
    details: stranded.map(({ unit, reason }) => `${unit}: ${reason}`),
    hint: "units that depend on each other need one machine; change their placement rules, or bring their data together with flotilla volume move",
  });
}

async function putFile(
  { api, warn }: Context,
  { name, content, known }: WantedUnit,
  desired: DesiredState,
): Promise<void> {
  const { warnings } = await api.put(name, { content, desired, replace: known !== undefined });
  for (const warning of warnings.filter(isNewWarning)) warn(warning);
}

/** The warnings about lines were printed when the folder was read, with the right files. */
export function isNewWarning(warning: string): boolean {
  return !/^\S+:\d+:\d+: /.test(warning);
}

/** Gives a unit that is not launched its new file, and waits until its machine has that. */
async function replaceIdle(
  context: Context,
  unit: WantedUnit,
  options: ApplyOptions,
): Promise<void> {
  const { name, known, isEdited } = unit;
  if (known === undefined || !isEdited) return;
  await putFile(context, unit, known.desired);
  if (!options.block) return;

  await poll(context, `${name} to get its file`, options, async () => {
    const { hash, states } = await context.api.unit(name);
    const isDone = states.every((state) => state.hash === hash);
    return isDone ? { value: undefined } : { waiting: "its machine has the previous one" };
  });
}

/**
 * Puts the leaders that have no machine last. Each group is then placed at once, and its machine starts
 * it as a whole.
 */
function inRequestOrder(units: readonly WantedUnit[]): WantedUnit[] {
  const placesGroup = ({ isFollower, known }: WantedUnit): boolean =>
    !isFollower && known?.target === undefined;
  return [...units.filter((unit) => !placesGroup(unit)), ...units.filter(placesGroup)];
}

async function raise(
  { api }: Context,
  { name, desired }: Pick<WantedUnit, "name" | "desired">,
): Promise<void> {
  // A new container exists only once its pod's rollout has begun, and then starts with the pod.
  const now = await api.findUnit(name);
  if (now !== undefined && needsRequest(desired, asDeployed(now))) await api.put(name, { desired });
}

/** Tells whether a unit is below a state. A job that has done its work is not repeated. */
function needsRequest(desired: DesiredState, unit: DeployedUnit): boolean {
  if (desired !== "launched") return STATES.indexOf(unit.desired) < STATES.indexOf(desired);
  const run = unit.run?.type;
  return run === "succeeded" ? !isJob(unit.draft) : run !== "running" && run !== "waiting";
}

/** Gives a launched unit its file. A rollout of an unchanged container looks for a tag that has moved. */
async function update(
  context: Context,
  unit: WantedUnit,
  { rollOut }: ApplyOptions,
): Promise<void> {
  const { name, content, known, isEdited } = unit;
  const mayHaveNewImage = known?.draft.quadletSection && known.run?.type === "running";
  if (rollOut && (isEdited || mayHaveNewImage)) await rollOut(name, content);
  else if (isEdited) await putFile(context, unit, "launched");
}

/** Waits for the units that start, and lists the others, which may never run. */
async function reportStates(
  context: UnitContext,
  wanted: readonly WantedUnit[],
  options: ApplyOptions,
): Promise<void> {
  const { api, outcomes } = context;
  const listed = new Map((await api.units()).map((unit) => [unit.name, unit]));
  const started = wanted
    .filter(({ desired }) => desired === "launched")
    .flatMap(({ name }) => listed.get(name) ?? []);
  await report(context, await withTheirContainers(api, started), "launched", options);

  for (const { name, desired } of wanted.filter((unit) => unit.desired !== "launched")) {
    const text = desired === "loaded" ? "loaded, and runs on demand" : "submitted";
    await outcomes.add({ unit: name, result: desired }, `Unit ${name} ${text}\n`);
  }
}

function isTimer({ name }: WantedUnit): boolean {
  return name.endsWith(".timer");
}

function namesOf(units: readonly { readonly name: string }[]): string[] {
  return units.map(({ name }) => name);
}
