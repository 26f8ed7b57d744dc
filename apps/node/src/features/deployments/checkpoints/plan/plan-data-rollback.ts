import type { DeploymentPlan, OmittedData, ServicePlan } from "@flotilla/client";
import { NodeError } from "../../../../errors.js";
import { isFinished } from "../../../../state/launch.js";
import { withContainers } from "../../../../state/pods.js";
import type { Desired } from "../../../../state/records.js";
import { downMachines, nameOfMachine } from "../../../../state/roster.js";
import type { Checkpoint, Part, Target } from "../../../data/index.js";
import { retainedBy } from "../../../projects/index.js";
import { listVolumes } from "../../../volumes/index.js";
import { instanceLike, templateOf } from "../../names.js";
import { readAll, type Target as Services } from "../../plan/plan-up.js";
import { conditionsOf, isDown, type ProjectState } from "../../plan/project-state.js";
import { desiredOf } from "../../plan/service-steps.js";
import type { Wanted } from "../../plan/wanted.js";
import type { DataJob, Program, Task, WriteStep } from "../../program.js";
import { withDataFirst, withFacts } from "./extend-program.js";
import {
  describeParts,
  type PlanOptions,
  partOf,
  requireMachines,
  type Selection,
  selectData,
  withoutNested,
} from "./select-data.js";

/**
 * Plans a rollback with data. All containers stop, their data becomes a checkpoint, and the restored
 * data is staged. One transaction then switches both the data and the units. A failure before it only
 * starts the containers again.
 */
export async function planDataRollback(
  plan: DeploymentPlan,
  services: Services,
  checkpoint: Checkpoint,
  state: ProjectState,
  options: PlanOptions,
): Promise<Program> {
  const { view, ownership, revisions } = options;
  const { project } = state;
  const all = readAll(services, state);
  const verb = `restore the data of revision ${checkpoint.revision} of project ${project}`;
  const { exclude = [] } = ownership.project(project)?.checkpointPolicy ?? {};
  const incoming = all.flatMap(({ model }) => withContainers(model));
  const present = selectData(project, { exclude, incoming }, options);
  const { targets, replaced, omitted } = matchParts(checkpoint, present, verb, options);
  const isReplaced = ({ name, machine }: Pick<Part, "name"> & Partial<Part>): boolean =>
    replaced.some(
      (one) =>
        [one.name, ...(one.covers ?? [])].includes(name) &&
        (machine ?? one.machine) === one.machine,
    );
  const others = present.parts.filter((part) => !isReplaced(part));
  const parts = withoutNested([...replaced, ...others]);
  // The undo needs each replaced path as a part of its own.
  const lost = replaced.filter((part) => !parts.some(({ name }) => name === part.name));
  parts.push(...lost);
  requireMachines(parts, verb, options);
  const last = (await revisions.known(project)).slice(-1);
  const { revision } = last[0] ?? checkpoint;
  const retains = retainedBy(last).references;
  const job: DataJob = { project, verb, revision, parts, from: checkpoint.id, targets, retains };
  const { units, files, runs, tasks } = restoredUnits(all, state);
  const live = state.units.filter(
    ({ name, desired }) => desired === "launched" && !isFinished(view, name),
  );
  const whole = live.filter(({ pod }) => pod === undefined);
  const namesOf = (some: typeof live): string[] => some.map(({ name }) => name);
  const extra = whole.filter(({ role }) => role === "extra");
  const resumed = whole.filter(
    (one) => one.role === "timer" || (/^(container|pod)$/.test(one.role) && !isDown(one)),
  );
  const rows = plan.services.map((one) => asRestarted(one, tasks));
  const program = withDataFirst(
    { plan: { ...plan, services: rows }, tasks, files, runs },
    {
      data: [
        { type: "data", job, isTrial: true },
        { type: "end-rollouts", units: [...new Set(namesOf([...state.units]).map(templateOf))] },
        { type: "destroy", units: namesOf(extra) },
        { type: "put", units: namesOf(whole), desired: "loaded" },
        { type: "await", until: "stopped", units: namesOf(live) },
        { type: "data", job, units },
      ],
      undo: [{ type: "put", units: namesOf(resumed), desired: "launched" }],
    },
  );
  const left = present.omitted.filter((one) => !isReplaced(one));
  const later = others.map(({ name }) => ({ name, reason: "the checkpoint does not have it" }));
  return withFacts(program, {
    checkpoint: { revision, data: describeParts(parts, state.units, options), omitted: left },
    restoresData: {
      at: checkpoint.at,
      data: describeParts(replaced, state.units, options),
      omitted: [...omitted, ...later, ...left],
    },
  });
}

/** Finds the present data that each part of a checkpoint replaces. Throws if one cannot be restored. */
function matchParts(
  { project, parts }: Checkpoint,
  present: Selection,
  verb: string,
  options: PlanOptions,
): { targets: Target[]; replaced: Part[]; omitted: OmittedData[] } {
  const { view, ownership } = options;
  const volumes = listVolumes(options).filter(
    ({ state }) => state === "ready" || state === "moving",
  );
  const result = { targets: [] as Target[], replaced: [] as Part[], omitted: [] as OmittedData[] };
  for (const source of parts) {
    const { name, machine, owner, id, sizeBytes: _, covers, ...rest } = source;
    const refuse = (reason: string, hint = "choose another revision"): never => {
      throw new NodeError("project-conflict", `cannot ${verb}: ${reason}`, {
        hint: `nothing was changed; ${hint}`,
      });
    };
    const volume = volumes.find((one) => one.name === name && (!owner || one.machine === machine));
    const reason = present.omitted.find((one) => one.name === name)?.reason;
    if (reason?.includes("shared"))
      refuse(`${name} is now shared with units outside the project`, "remove them first");
    if (owner && volume === undefined) {
      result.omitted.push({ name, reason: "it no longer exists" });
      continue;
    }
    if (
      id !== undefined &&
      (volume === undefined || (!owner && ownership.ownerOf("volume", name) !== project))
    ) {
      refuse(`the project no longer has the volume ${name}`);
    }
    const machineName = nameOfMachine(view, machine);
    if (!view.machines.has(machine) && !downMachines(view).some((one) => one.id === machine)) {
      refuse(
        `the checkpoint of ${name} was on a machine that has left the cluster`,
        "flotilla backup ls shows the backups",
      );
    }
    if (volume && volume.machine !== machine) {
      const start = view.machines.has(machine) ? "" : `once ${machineName} is up, `;
      const hint = `${start}run flotilla volume move ${name} ${machineName} first`;
      refuse(
        `the checkpoint of ${name} is on ${machineName}, but the volume is on ${volume.machineName}`,
        hint,
      );
    }
    if (volume?.path !== undefined && volume.path !== source.path)
      refuse(`volume ${name} now stands for ${volume.path}`);
    const place: Part = {
      ...(volume ? partOf(volume, false, options) : { ...rest, name, machine }),
      ...(covers && { covers }),
    };
    result.replaced.push(place);
    result.targets.push({ source, name, ...((place.path ?? place.owner) && { inPlace: place }) });
  }
  return result;
}

/** Returns the writes that give the project a revision's units, and the tasks that wait for them. */
function restoredUnits(
  all: readonly Wanted[],
  state: ProjectState,
): Pick<Program, "files" | "runs" | "tasks"> & { readonly units: WriteStep[] } {
  const files: Record<string, string> = {};
  const runs: Program["runs"][number][] = [];
  const puts: (WriteStep & { type: "put" })[] = [];
  const tasks: Task[] = [];
  const taskOf = new Map<string, number>();
  const isLaunched = (name: string): boolean =>
    state.units.some((one) => one.name === name && one.desired === "launched");
  for (const wanted of all) {
    const { unit, content, instances, timer, members, update, model } = wanted;
    const put = (name: string, file: string, desired: Desired) =>
      puts.push({ type: "put", units: [name], desired, file });
    const desired = (name: string): Desired =>
      !timer && isLaunched(name) ? "launched" : desiredOf(wanted, name);
    files[unit] = content;
    runs.push({ name: unit, content, ...(unit.includes("@.") && { instances: instances.length }) });
    if (!instances.includes(unit)) put(unit, unit, "inactive");
    for (const name of instances) put(name, unit, desired(name));
    if (timer) {
      files[timer.unit] = timer.content;
      runs.push({ name: timer.unit, content: timer.content });
      put(
        timer.unit,
        timer.unit,
        isLaunched(timer.unit) ? "launched" : (wanted.desired?.[timer.unit] ?? "launched"),
      );
    }
    const launched = instances.filter((name) => desired(name) === "launched");
    const after = conditionsOf(model).flatMap(({ unit: other, state: needs, optional }) => {
      const task = taskOf.get(other);
      return task === undefined || needs === "started" ? [] : { task, required: !optional };
    });
    for (const member of launched.length > 0 ? members : []) {
      if (member.model.container?.pod?.startsWithPod === false) continue;
      const units = launched.map((name) => instanceLike(member.unit, name));
      const step = {
        type: "await",
        until: "ready",
        units,
        pods: model.pod ? launched : [],
        mayVanish: wanted.isAutoscaled,
      } as const;
      const task = {
        service: member.service,
        action: "restart",
        deadlineMs: update.deadlineMs,
        after,
        steps: [step],
      } as const;
      taskOf.set(member.unit, tasks.push(task) - 1);
    }
  }
  const kept = new Set(puts.flatMap(({ units }) => units));
  const unwanted = state.units.filter(
    ({ name, pod, role }) => !kept.has(name) && !pod && role !== "one-off",
  );
  runs.push(
    ...unwanted
      .filter(({ role }) => role === "template")
      .map(({ name, content }) => ({ name, content, instances: 0 })),
  );
  return {
    files,
    runs,
    tasks,
    units: [{ type: "destroy", units: unwanted.map(({ name }) => name) }, ...puts],
  };
}

/** Nothing is rolled out, and unchanged services stop too. */
function asRestarted(plan: ServicePlan, tasks: readonly Task[]): ServicePlan {
  if (plan.action === "update") return { ...plan, action: "replace" };
  const isStarted = tasks.some(({ service }) => service === plan.service);
  return plan.action === "none" && isStarted ? { ...plan, action: "restart" } : plan;
}
