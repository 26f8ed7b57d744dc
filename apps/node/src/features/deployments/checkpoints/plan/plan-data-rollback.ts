import type {
  Consequence,
  DeploymentPlan,
  LeaveOutOffer,
  OmittedData,
  ServicePlan,
  Warning,
} from "@flotilla/client";
import { consequence, requested } from "@flotilla/client/internal";
import { shellWord } from "@flotilla/internal";
import { NodeError } from "../../../../errors.js";
import { volumesOf } from "../../../../state/placement/ties.js";
import { timedRunOf } from "../../../../state/runs/launch.js";
import { isCompletedJob, runOf } from "../../../../state/runs/run.js";
import {
  type Checkpoint,
  checkpointsOf,
  DataMap,
  type DataRef,
  type Target as DataTarget,
  replacedBy,
  restartedOthers,
  restartWarning,
} from "../../../data/index.js";
import {
  declarationOf,
  hasGoodVersions,
  releasesOf,
  retainedBy,
  type StoredRevision,
  settingsOf,
} from "../../../projects/index.js";
import { withFacts } from "../../plan/digest.js";
import { readAll, type Target } from "../../plan/plan-up.js";
import type { DataJob, Program, Step, Task, WriteStep } from "../../plan/program.js";
import type { ProjectUnit } from "../../plan/project-reader.js";
import { isDown, isLive, type ProjectState } from "../../plan/project-state.js";
import { withConsequences } from "../../plan/with-consequences.js";
import { withDataFirst } from "./extend-program.js";
import { isLeftOut, LEFT_OUT, partsWithout, requireKnown } from "./leave-out.js";
import { matchParts } from "./match-parts.js";
import type { OtherWriter } from "./other-writers.js";
import { describeParts, requireMachines } from "./parts.js";
import { restoredUnits, unitResults } from "./restored-units.js";
import {
  describeOmitted,
  type Left,
  leftOutNames,
  type PlanOptions,
  READ_ONLY,
  selectData,
  UNMOUNTED,
} from "./select-data.js";

/**
 * Plans a rollback with data. All containers stop, their data becomes a checkpoint, and the restored
 * data is staged. One transaction then switches both the data and the units. A failure before it only
 * starts the containers again. The data in `leaveOut` stays as it is.
 */
export async function planDataRollback(
  plan: DeploymentPlan,
  services: Target,
  {
    checkpoint,
    leaveOut,
  }: { readonly checkpoint: Checkpoint; readonly leaveOut: readonly string[] },
  state: ProjectState,
  options: PlanOptions,
): Promise<Program> {
  const { view, revisions } = options;
  const { project } = state;
  const verb = `restore the data of revision ${checkpoint.revision} of project ${project}`;
  const history = await revisions.known(project);
  const last = history.at(-1);

  // Match the checkpoint with the present data. All of that is kept, so that the rollback can be undone.
  const map = new DataMap(options);
  const sources = partsWithout(checkpoint.parts, leaveOut, map);
  const policy = settingsOf(declarationOf(project, options).applied).checkpoints;
  // The checkpoint is restored whole, even if others write to its data now.
  const held = sources.flatMap(({ name, covers = [] }) => [name, ...covers]);
  const include = [...(policy.include ?? []), ...held];
  const incoming = readAll(services, state);
  const present = selectData(project, { ...policy, include, leaveOut, incoming, last }, options);
  requireKnown(leaveOut, [...checkpoint.parts, ...present.parts, ...present.omitted], map);
  requireSome(sources, verb);
  const chosen = { ...checkpoint, parts: sources };
  const { replaced, restored, targets } = matchParts(chosen, present, verb, options);
  const isRestored = (data: DataRef): boolean =>
    restored.some(
      (part) => map.contains(part, data) || (!!part.covers?.includes(data.name) && !data.machine),
    );
  const others = present.parts.filter((part) => !isRestored(part));
  // Data that the checkpoint has left out may be too large to capture, and does not change.
  const { leftOut: lacking = [] } = checkpoint;
  const parts = [...replaced, ...others.filter(({ name }) => !lacking.includes(name))];
  const leftOut = [...new Set([...lacking, ...leftOutNames(present.omitted)])];
  requireMachines([...restored, ...parts], verb, options);

  // One job captures the present data and stages that of the checkpoint.
  const declined = checkpoint.parts
    .filter((part) => isLeftOut(part, leaveOut, map))
    .filter(({ name }) => !present.omitted.some((data) => data.name === name))
    .map(({ name }) => ({ name, reason: LEFT_OUT }));
  const left = [...present.omitted.filter((data) => !isRestored(data)), ...declined];
  const { revision } = last ?? checkpoint;
  const job: DataJob = {
    project,
    verb,
    parts,
    ...(leftOut.length > 0 && { leftOut }),
    from: checkpoint.id,
    targets,
    ...(parts.length > 0 && {
      revision,
      retains: retainedBy(history.slice(-1)).references,
      units: unitResults(state, options),
    }),
  };

  // The units of the revision take effect together with its data.
  const original = history.find((stored) => stored.revision === checkpoint.revision);
  const { writes, files, runs, tasks } = restoredUnits(services, checkpoint, original, state);
  const rows = plan.services.map((row) => asRestarted(row, tasks));
  const overwritten = targets.flatMap(replacedBy).flatMap((data) => present.writers.of(data));
  const offers = offersFor(overwritten);
  const warnings = [
    ...plan.warnings,
    ...failureWarning(checkpoint, history, options),
    ...othersWarnings(targets, overwritten, state, verb, options),
  ];
  const program = withDataFirst(
    { plan: { ...plan, services: rows, warnings }, tasks, files, runs },
    switchSteps(job, writes, state, options),
  );

  // The plan names what is kept, what is restored, and what is neither.
  const mounted = left.filter(({ reason }) => reason !== UNMOUNTED);
  const gone = incoming
    .flatMap(({ members }) => members.flatMap(({ model }) => volumesOf(model)))
    .filter((name) => !view.records.volume.has(name) && !isRestored({ name }));
  return withFacts(withConsequences(program, offers.map(replacedWrites)), {
    checkpoint: {
      ...(parts.length > 0 ? { revision } : { reason: "the project has no data to keep" }),
      data: describeParts(parts, state.units, options),
      omitted: describeOmitted(left),
    },
    restoresData: {
      at: checkpoint.at,
      data: describeParts(restored, state.units, options),
      omitted: notRestored(others, mounted, gone),
      ...(offers.length > 0 && { offers }),
    },
  });
}

/** Throws NodeError if a request has left out all parts of the checkpoint. */
function requireSome(parts: readonly DataRef[], verb: string): void {
  if (parts.length > 0) return;
  throw new NodeError("bad-request", `cannot ${verb}: all of it is left out`, {
    hint: "to restore only the services, omit --data and --leave-out",
  });
}

/** Offers to leave the folders as they are in which the rollback would replace the files of others. */
function offersFor(writers: readonly OtherWriter[]): LeaveOutOffer[] {
  const offers = writers
    .filter((writer) => !writer.isSweeping)
    .map(({ folder, shown }) => ({ name: folder, reason: `${shown} can write to it` }));
  return [...new Map(offers.map((offer) => [offer.name, offer])).values()];
}

function replacedWrites({ name, reason }: LeaveOutOffer): Consequence {
  const message = `${name} is replaced, although ${reason}`;
  return consequence("shared-data", name, message, `--leave-out ${shellWord(name)} spares it`);
}

/**
 * Names the units outside the project that restart, and the sweeping `writers` that are down. A limited
 * caller cannot restart any.
 */
function othersWarnings(
  targets: readonly DataTarget[],
  writers: readonly OtherWriter[],
  { units }: ProjectState,
  verb: string,
  options: PlanOptions,
): Warning[] {
  const isOwn = ({ unit }: { readonly unit: string }): boolean =>
    units.some(({ name }) => name === unit);
  const others = restartedOthers(new DataMap(options), targets.flatMap(replacedBy), isOwn);
  const isNamed = (writer: OtherWriter): boolean =>
    others.some(
      ({ project, unit, writable }) =>
        writable && (project === undefined ? unit === writer.unit : project === writer.project),
    );
  const ofDown = writers
    .filter((writer) => writer.isSweeping && !isNamed(writer))
    .map(
      ({ shown, folder }) =>
        `${shown} can write to ${folder}, and its writes there are replaced too`,
    );
  if (options.seesAll || others.length === 0)
    return [...others.map(restartWarning), ...new Set(ofDown)].map((text) =>
      requested(`warning: ${text}`),
    );
  throw new NodeError(
    "not-allowed",
    `cannot ${verb}: that would restart containers outside the project`,
    {
      hint: "nothing was changed; an admin can run the same command",
    },
  );
}

/** Warns if the checkpoint's revision never worked, like the first attempt of an upgrade that was retried. */
function failureWarning(
  { project, revision }: Checkpoint,
  history: readonly StoredRevision[],
  { view }: PlanOptions,
): Warning[] {
  const releases = releasesOf(history);
  const good = releases.filter(hasGoodVersions).map((release) => release.revision);
  if (good.includes(revision)) return [];

  const hasSucceeded = releases.some((release) => release.revision === revision);
  const problem = hasSucceeded ? "was never seen to work" : "had failed";
  const earlier = checkpointsOf(view, project).findLast(
    (checkpoint) => checkpoint.revision < revision && good.includes(checkpoint.revision),
  );
  const other = earlier
    ? `; the last one with a checkpoint that worked is ${earlier.revision}`
    : "";
  return [
    requested(
      `warning: revision ${revision} ${problem}, so its data may be partly migrated${other}`,
    ),
  ];
}

/** Lists the data that the rollback leaves as it is, and the volumes that are `gone` and start empty. */
function notRestored(
  parts: readonly DataRef[],
  omitted: readonly Left[],
  gone: readonly string[],
): OmittedData[] {
  const absent = "the checkpoint does not have it";
  return [
    ...parts.map(({ name }) => ({ name, reason: absent })),
    ...describeOmitted(omitted.filter((data) => !isOnlyRead(data))),
    ...[...new Set(gone)].map((name) => ({ name, reason: `${absent}, so it starts empty` })),
  ];
}

/** Tells whether the project only reads some data, such as `/etc/localtime`. A rollback is complete without it. */
function isOnlyRead({ reason, type, isWritten }: Left): boolean {
  return reason === READ_ONLY || (type !== "volume" && isWritten === false);
}

/** Returns the steps that stop the project and switch it, and those that start it again instead. */
function switchSteps(
  job: DataJob,
  writes: readonly WriteStep[],
  { units }: ProjectState,
  { view }: PlanOptions,
): { data: Step[]; undo: Step[] } {
  const namesOf = (some: readonly ProjectUnit[]): string[] => some.map(({ name }) => name);
  const live = units.filter(
    ({ name, desired }) => desired === "launched" && !isCompletedJob(runOf(view, name)),
  );
  const topLevel = live.filter(({ pod }) => pod === undefined);
  const extra = topLevel.filter(({ role }) => role === "extra");
  // A job that a timer has launched waits for its next time.
  const resumed = topLevel
    .filter(({ name }) => timedRunOf(view, name) === undefined)
    .filter(
      (unit) =>
        unit.role === "timer" ||
        ((unit.role === "container" || unit.role === "pod") && !isDown(unit)),
    );
  // Launching a pod would also start its finished and stopped containers.
  const keeps = namesOf(units.filter((unit) => unit.pod !== undefined && !isLive(unit)));
  return {
    data: [
      { type: "data", job, isTrial: true },
      { type: "end-rollouts", units: [...new Set(units.map(({ group }) => group))] },
      { type: "destroy", units: namesOf(extra) },
      { type: "put", units: namesOf(topLevel), desired: "loaded" },
      { type: "await", until: "stopped", units: namesOf(live) },
      { type: "data", job, units: writes },
    ],
    undo: [{ type: "put", units: namesOf(resumed), desired: "launched", keeps }],
  };
}

/** Corrects a service's row in the plan: nothing is rolled out, and unchanged services restart too. */
function asRestarted(plan: ServicePlan, tasks: readonly Task[]): ServicePlan {
  if (plan.action === "update") return { ...plan, action: "replace" };
  const isStarted = tasks
    .filter(({ service }) => service === plan.service)
    .some(({ steps }) => steps.some((step) => step.type === "await" && step.units.length > 0));
  return plan.action === "none" && isStarted ? { ...plan, action: "restart" } : plan;
}
