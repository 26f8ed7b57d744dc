import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../../../errors.js";
import { workersAmong } from "../../../../state/stop-order.js";
import { checkpointsOf, DataMap, type Part } from "../../../data/index.js";
import { hasFailed, hasWorked, retainedBy, type StoredRevision } from "../../../projects/index.js";
import type { DataJob, Program, Step } from "../../plan/program.js";
import type { ProjectUnit } from "../../plan/project-reader.js";
import { hasStatus, isLive, type ProjectState } from "../../plan/project-state.js";
import { afterStopping, stoppedFirst, type UnattendedUp } from "../../plan/request.js";
import { deploysNewVersion } from "../../plan/service-change.js";
import type { UpdateStop } from "../../plan/update-stop.js";
import { isJob, readWanted, type Wanted } from "../../plan/wanted.js";
import { rollbackTarget } from "../../rollback/rollback-target.js";
import { removalOfNew, withDataFirst, withDrops, withFacts } from "./extend-program.js";
import { describeParts, requireMachines } from "./parts.js";
import { restoredUnits, unitResults } from "./restored-units.js";
import { describeOmitted, type PlanOptions, selectData } from "./select-data.js";

const KEPT_BY_DEFAULT = 3;
/** Deployments that fail delete no checkpoint, so their number needs a limit of its own. */
const CHECKPOINTS_MAX = 20;

/** Makes an `up` take a checkpoint first, if the request or the project's policy asks for one. */
export async function withCheckpoint(
  program: Program,
  request: UnattendedUp,
  state: ProjectState,
  options: PlanOptions,
): Promise<Program> {
  const { view, ownership, revisions } = options;
  const { project } = state;
  const record = ownership.project(project);
  // The handler has completed it from the declaration.
  const { keep, exclude = [] } = request.checkpointPolicy ?? {};
  if (!(request.checkpoint ?? keep !== undefined)) return program;
  const known = record ? await revisions.known(project) : [];
  const last = known.at(-1);
  const wanted = request.services.map((one) => readWanted(one, state));
  const { parts, ...left } = selectData(project, { exclude, incoming: wanted, last }, options);
  const omitted = describeOmitted(left.omitted);
  const map = new DataMap(options);
  const writes = (model: UnitModel): boolean => map.writes(model, parts);
  if (!request.checkpoint && !changesImage(program, wanted, last, writes, state)) return program;
  if (last === undefined || parts.length === 0) {
    const reason = last ? "the project has no data to keep" : "the project has no revision yet";
    if (program.plan.checkpoint) return program;
    return withFacts(program, { checkpoint: { reason, data: [], omitted: last ? omitted : [] } });
  }
  const { revision } = last;
  const verb = `take a checkpoint of project ${project}`;
  requireMachines(parts, verb, options);
  const earlier = checkpointsOf(view, project);
  if (earlier.length >= CHECKPOINTS_MAX) {
    throw new NodeError("project-conflict", `cannot ${verb}: it has ${earlier.length} already`, {
      hint: `flotilla compose -p ${project} rm-checkpoint ${earlier[0]?.revision} deletes the oldest`,
    });
  }
  requireRestorable(last, verb, state, options);
  const retains = retainedBy([last]).references;
  const units = unitResults(state, options);
  const job = { project, verb, revision, parts, retains, units, ...workersOf(parts, state) };
  const { data, undo } = checkpointSteps(job, stoppedFirst(request, state), state);
  const extended = withDataFirst(program, {
    data,
    undo: [...removalOfNew(program), ...undo],
    next: awaitStopped(parts, afterStopping(request, state), map),
  });
  const checkpoint = { revision, data: describeParts(parts, state.units, options), omitted };
  const candidates = [...earlier, last];
  const lastGood =
    candidates.findLast((one) => hasWorked(one.revision, known)) ??
    candidates.findLast((one) => !hasFailed(one.revision, known));
  const dropped = earlier
    .slice(0, Math.max(0, earlier.length + 1 - (keep ?? KEPT_BY_DEFAULT)))
    .filter((one) => one !== lastGood);
  return withDrops(withFacts(extended, { checkpoint }), dropped);
}

/** Plans the services of the rollback that the checkpoint is for. Throws NodeError if that fails. */
function requireRestorable(
  last: StoredRevision,
  verb: string,
  state: ProjectState,
  options: PlanOptions,
): void {
  try {
    const target = rollbackTarget(state, last, { data: true }, options);
    restoredUnits(target, { at: 0 }, last, state);
  } catch (error) {
    if (!NodeError.is(error) || error.code === "store-unavailable") throw error;
    const message = `cannot ${verb}: revision ${last.revision} could not be restored from it`;
    throw new NodeError("project-conflict", message, {
      diagnostics: error.diagnostics ?? [error.message],
      hint: "nothing was changed; run up with the earlier Compose file first, or deploy with --no-checkpoint",
    });
  }
}

/** Nothing stops before the machines have confirmed that the checkpoint fits. */
function checkpointSteps(
  job: DataJob & UpdateStop,
  stopped: readonly ProjectUnit[],
  { units }: ProjectState,
): { data: Step[]; undo: Step[] } {
  if (stopped.length === 0) return { data: [{ type: "data", job }], undo: [] };
  const whole = stopped.filter(({ pod }) => pod === undefined).map(({ name }) => name);
  const keeps = units.flatMap((one) =>
    whole.includes(one.pod ?? "") && !isLive(one) ? one.name : [],
  );
  const updateStop = { project: job.project, revision: job.revision };
  return {
    data: [
      { type: "data", job, isTrial: true },
      { type: "put", units: whole, desired: "loaded", updateStop },
      { type: "await", until: "stopped", units: stopped.map(({ name }) => name) },
      { type: "data", job },
    ],
    undo: [{ type: "put", units: whole, desired: "launched", ...(keeps.length > 0 && { keeps }) }],
  };
}

/**
 * After `down`, every service is new, so the last revision tells whether its image has changed. An added
 * service with an image of its own counts if it could migrate the data: it is a job, or writes to it.
 */
function changesImage(
  { plan }: Program,
  wanted: readonly Wanted[],
  last: StoredRevision | undefined,
  writes: (model: UnitModel) => boolean,
  state: ProjectState,
): boolean {
  if (last === undefined) return false;
  const changing = plan.services.filter(deploysNewVersion).map(({ service }) => service);
  return wanted
    .filter(({ service }) => changing.includes(service))
    .flatMap(({ members }) => members)
    .some(({ service, model }) => {
      const before = last.services.find((one) => one.service === service);
      const image = model.container?.image ?? "";
      const digest = state.digestOf(image);
      const isSame = (one: StoredRevision["services"][number]): boolean =>
        one.image === image && one.digest === digest;
      if (before !== undefined) return !isSame(before);
      return !last.services.some(isSame) && (isJob({ model }) || writes(model));
    });
}

/** A machine cannot tell a worker from a service that a unit on another machine depends on. */
function workersOf(parts: readonly Part[], { units }: ProjectState): Pick<DataJob, "workers"> {
  const models = units.flatMap(({ role, model }) => (role === "container" && model) || []);
  const workers = workersAmong(models).map(({ name }) => name.name);
  return workers.length > 0 && parts.some(({ pause }) => pause === "stop") ? { workers } : {};
}

/** Otherwise a job could find its database still starting, and a rolling update all replicas down. */
function awaitStopped(parts: readonly Part[], state: ProjectState, map: DataMap): Step[] {
  // A machine stops a writer that would lose data if it were frozen during a copy.
  const stopped = parts.filter(({ pause, method }) => pause === "stop" || method === "copy");
  const units = state.units
    .filter(({ role }) => role === "container")
    .filter((unit) => hasStatus(unit, "running", "healthy"))
    .filter(({ model }) => model && !isJob({ model }) && map.writes(model, stopped))
    .map(({ name }) => name);
  return units.length === 0 ? [] : [{ type: "await", until: "ready", units, mayVanish: true }];
}
