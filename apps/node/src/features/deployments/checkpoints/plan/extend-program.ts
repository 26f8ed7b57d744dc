// Adds the work on data to a program that is already planned. Tasks refer to each other by index.
import type { Checkpoint } from "../../../data/index.js";
import { withFacts } from "../../plan/digest.js";
import type { Program, Step, Task } from "../../plan/program.js";
import { STOP_MS } from "../../plan/program-builder.js";

/** The indexes of two of the tasks that {@link withDataFirst} adds. The undo task lies between them. */
const DATA_TASK = 0;
const NEXT_TASK = 2;

/** Returns a task that belongs to no service. */
function plainTask(steps: readonly Step[], more: Partial<Task> = {}): Task {
  return { service: "", action: "none", deadlineMs: STOP_MS, after: [], steps, ...more };
}

/**
 * Puts three tasks before those of a program. `data` runs first. If it succeeds, `next` runs, and then the
 * program's own tasks. If it fails, only `undo` runs.
 */
export function withDataFirst(
  program: Program,
  steps: {
    readonly data: readonly Step[];
    readonly undo: readonly Step[];
    readonly next?: readonly Step[];
  },
): Program {
  const stopsServices = steps.data.some(({ type }) => type === "put");
  const data = plainTask(steps.data, { role: "data", ...(stopsServices && { stopsServices }) });
  // The runner marks an `undo` task as done, without running it, if the task just before it has succeeded.
  const undo = plainTask(steps.undo, {
    role: "undo",
    after: [{ task: DATA_TASK, required: false }],
  });
  const next = plainTask(steps.next ?? [], { after: [{ task: DATA_TASK, required: true }] });

  const tasks = [data, undo, next, ...program.tasks.map(afterNextTask)];
  return { ...program, plan: { ...program.plan, settled: false }, tasks };
}

/** Makes one of a program's own tasks wait for `next`, and renumbers the tasks that it refers to. */
function afterNextTask({ after, unless = [], ...task }: Task): Task {
  const offset = NEXT_TASK + 1;
  const gates = after.map((gate) => ({ ...gate, task: gate.task + offset }));
  return {
    ...task,
    after: [...gates, { task: NEXT_TASK, required: true }],
    unless: unless.map((index) => index + offset),
  };
}

/** Returns the step that removes the services that a program has submitted ahead of its tasks. */
export function removalOfNew({ tasks }: Program): Step[] {
  const units = tasks
    .filter(({ action }) => action === "create")
    .flatMap(({ steps }) => steps.flatMap((step) => (step.type === "put" ? step.units : [])));
  return units.length === 0 ? [] : [{ type: "destroy", units }];
}

/** Deletes checkpoints once all services have succeeded. The cleanup then deletes their secrets. */
export function withDrops(program: Program, dropped: readonly Checkpoint[]): Program {
  if (dropped.length === 0) return program;

  // Use the cleanup task, or else a new last task. Either runs only if all others have succeeded.
  const tasks = [...program.tasks];
  const endsWithCleanup = tasks.at(-1)?.steps[0]?.type === "clean-up";
  const cleanup = endsWithCleanup ? tasks.pop() : undefined;
  const afterAll = tasks.map((_, index) => ({ task: index, required: true }));
  const last = cleanup ?? plainTask([], { after: afterAll });

  tasks.push(droppingFirst(last, dropped));

  const dropsCheckpoints = dropped.map(({ revision }) => revision);
  const plan = { ...program.plan, settled: false };
  return withFacts({ ...program, plan, tasks }, { dropsCheckpoints });
}

/** Deletes checkpoints once the data task of {@link withDataFirst} has succeeded, before any service changes. */
export function withDropsAfterData(program: Program, dropped: readonly Checkpoint[]): Program {
  const tasks = program.tasks.map((task, index) =>
    index === NEXT_TASK ? droppingFirst(task, dropped) : task,
  );
  return { ...program, tasks };
}

function droppingFirst(task: Task, dropped: readonly Checkpoint[]): Task {
  const drop: Step = { type: "drop-checkpoints", ids: dropped.map(({ id }) => id) };
  return { ...task, steps: [drop, ...task.steps] };
}
