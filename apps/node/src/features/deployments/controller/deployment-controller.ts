import { type DeploymentFailure, isActiveDeployment, type ProjectRevision } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import type { RequestOp } from "@flotilla/kv";
import { Attempts } from "../../../engine/attempts.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { NodeError } from "../../../errors.js";
import { claimFence } from "../../../state/claims.js";
import { nested, transactions } from "../../../state/guarded-writes.js";
import { CLAIM_WAIT_MS } from "../../../state/overlap.js";
import { unchanged } from "../../../state/registry.js";
import { REQUEST_BYTES } from "../../../store/node-store.js";
import { txnOpsMax } from "../../../store/txn-limit.js";
import type { FeatureContext } from "../../feature.js";
import { adoptTags } from "../../images/index.js";
import type { Projects } from "../../projects/index.js";
import { refuseUnconfined } from "../accept/admission.js";
import { blockerOf, isGranted } from "../accept/claims.js";
import { missingNeed } from "../accept/program-claims.js";
import { usesStaged } from "../accept/staged-images.js";
import { isWrite, type Program, type Task } from "../plan/program.js";
import type { ProjectReader } from "../plan/project-reader.js";
import { deploysNewVersion } from "../plan/service-change.js";
import { isJob } from "../plan/wanted.js";
import type { DeploymentLog, StoredDeployment } from "../queue/deployment-log.js";
import type { DeploymentRecord, TaskRecord } from "../records.js";
import { confirmRevision } from "../rollback/late-success.js";
import { workingGroups } from "../rollback/working-groups.js";
import { failureSince } from "./await-containers.js";
import { awaitDependencies } from "./await-dependencies.js";
import { concludeDeclaration } from "./declarations.js";
import { dueRevert, withReverts } from "./reverts.js";
import { failureOf, runStep } from "./run-step.js";
import { servingServices } from "./served.js";
import { type Effects, type Outcome, StepMemory } from "./step-run.js";
import { versionsAfter } from "./versions.js";

/** The parts of the daemon that {@link DeploymentController} uses. */
export interface DeploymentControllerOptions
  extends Pick<FeatureContext, "store" | "keys" | "view" | "models" | "planner" | "log">,
    Pick<Projects, "confinement" | "revisions" | "sources" | "ownership"> {
  readonly deployments: DeploymentLog;
  readonly reader: ProjectReader;
  readonly effects: Effects;
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

/** This leader's knowledge of one active deployment. */
interface Progress {
  program?: Program;
  /** Since when another operation has been in its way. */
  blockedSinceMs?: number;
  /** The tasks that had begun under an earlier leader. */
  inherited?: readonly number[];
  /** By task and step, or by the record's revision while it is being prepared. */
  readonly memories: Map<string, StepMemory>;
}

type Writes = Omit<Extract<Outcome, { type: "next" }>, "type">;

/** How long a client may leave its reservation without renewal. */
const PREPARATION_MS = 30_000;
/** Deadlines are checked this often. */
const CHECK_MS = 500;

const hasEnded = ({ state }: TaskRecord): boolean => state !== "waiting" && state !== "applying";

/**
 * Runs the programs of deployments. A step's writes and the record of its completion are one fenced
 * transaction, so a new leader neither skips nor repeats a change.
 */
export class DeploymentController implements Controller {
  readonly #options: DeploymentControllerOptions;
  readonly #attempts: Attempts;
  readonly #progress = new Map<string, Progress>();
  #leadership: number | undefined;

  constructor(options: DeploymentControllerOptions) {
    this.#options = options;
    this.#attempts = new Attempts(options.log, options.now);
  }

  run(leadership: number): Promise<number | undefined> {
    const { view } = this.#options;
    const due = [...view.records.deployment].flatMap(([name, { value }]) =>
      isActiveDeployment(value) || !view.records.project.has(name.split("/")[0] ?? "") ? name : [],
    );
    for (const name of this.#progress.keys()) {
      if (leadership !== this.#leadership || !due.includes(name)) this.#progress.delete(name);
    }
    this.#leadership = leadership;
    return this.#attempts.each(due, (name) => this.#advance(name, leadership));
  }

  async #advance(name: string, leadership: number): Promise<number | undefined> {
    const { deployments, view } = this.#options;
    const [project = "", id = ""] = name.split("/");
    const stored = deployments.find(project, id);
    if (stored === undefined) return undefined;
    if (!view.records.project.has(project) && !view.unreadable.has(`projects/${project}`)) {
      await commit(this.#options, leadership, { success: deployments.deletions(stored) });
      return undefined;
    }
    if (!isActiveDeployment(stored.record)) return undefined;
    const progress: Progress = this.#progress.get(name) ?? { memories: new Map() };
    this.#progress.set(name, progress);
    if (stored.record.phase === "preparing") return this.#expire(stored, progress, leadership);
    const program = progress.program ?? (await deployments.program(stored));
    if (program === undefined) {
      const failure = { code: "failed", message: "the plan of the deployment is damaged" };
      await this.#write(stored, { phase: "failed", failure }, leadership);
      return undefined;
    }
    progress.program = program;
    const granted = isGranted(stored.record)
      ? stored
      : await this.#claim(stored, progress, leadership);
    return typeof granted === "number"
      ? granted
      : this.#runTasks(granted, program, progress, leadership);
  }

  /** Takes the deployment's claims. Returns the time until the next attempt if it cannot. */
  async #claim(
    stored: StoredDeployment,
    progress: Progress,
    term: number,
  ): Promise<StoredDeployment | number> {
    const { view, now } = this.#options;
    const { project, id, record } = stored;
    const fail = async (failure: DeploymentFailure): Promise<number> => {
      if (record.revision) await this.#options.revisions.catchUp(project, "failed");
      await this.#write(stored, { phase: "failed", failure }, term);
      return 0;
    };
    const blocker = blockerOf(view, `${project}/${id}`, record);
    if (blocker !== undefined) {
      progress.blockedSinceMs ??= now();
      if (now() - progress.blockedSinceMs < CLAIM_WAIT_MS) return CHECK_MS;
      const message = `the deployment was not started: it waited ${CLAIM_WAIT_MS / 60_000} minutes for ${blocker.what}`;
      return fail({ code: "in-use", message, hint: blocker.hint });
    }
    const missing = missingNeed(view, record);
    if (missing !== undefined) {
      const message = `the deployment was not started: ${missing.replace(":", " ")} was removed`;
      const hint = missing.startsWith("image:")
        ? "build, load or pull the image, and run the command again"
        : "create it again or deploy without it";
      return fail({ code: "in-use", message, hint });
    }
    const fence = claimFence(this.#options);
    const claims = { operations: [], needs: [], ...record.claims, granted: true };
    const fenced = { compare: [fence.compare], writes: [[fence.write]] };
    return (await this.#write(stored, { claims }, term, fenced)) ?? 0;
  }

  async #expire(stored: StoredDeployment, { memories }: Progress, term: number): Promise<number> {
    const nowMs = this.#options.now();
    const memory = memories.get(`${stored.modRevision}`) ?? new StepMemory(nowMs);
    memories.clear();
    memories.set(`${stored.modRevision}`, memory);
    const leftMs = memory.sinceMs + PREPARATION_MS - nowMs;
    if (leftMs > 0) return leftMs;
    const message = "the deployment was not started: its client stopped responding";
    const failure = { code: "abandoned", message, hint: "run the command again" };
    if (stored.record.revision) await this.#options.revisions.catchUp(stored.project, "failed");
    await this.#write(stored, { phase: "failed", failure }, term);
    return 0;
  }

  /** Advances every task as far as possible. Progress without writes is saved with the next write. */
  async #runTasks(
    first: StoredDeployment,
    program: Program,
    progress: Progress,
    leadership: number,
  ): Promise<number> {
    let stored = first;
    let tasks = this.#noteHealth(stored, program, progress);
    let waitMs = CHECK_MS;
    const crashing = new Map<number, DeploymentFailure>();
    for (const [index, planned] of program.tasks.entries()) {
      const revert = dueRevert(planned, tasks);
      const task = revert ? { ...planned, steps: revert.steps } : planned;
      // As with a rollout, the way back is open whatever the project's limits are now.
      const source = revert ? { task, files: revert.files, runs: [] } : { ...program, task };
      for (let own = tasks[index]; own !== undefined && !hasEnded(own); own = tasks[index]) {
        const gate = gateOf(task, tasks);
        if (gate === "closed") break;
        const isNeedless = task.role === "undo" && tasks[index - 1]?.state === "done";
        if (gate === "skip" || isNeedless) {
          tasks = tasks.with(index, { ...own, state: isNeedless ? "done" : "skipped" });
          break;
        }
        // The cleanup is fenced by the record, which must not change while it runs.
        if (task.steps[own.step]?.type === "clean-up" && own.state === "waiting") {
          tasks = tasks.with(index, { ...own, state: "applying" });
          waitMs = 0;
          break;
        }
        const outcome = this.#look(stored, source, index, own.step, progress, leadership);
        const isFirstUse = usesStaged(task.steps[own.step], program, stored.record);
        const next = afterOutcome(own, task, outcome);
        if (next !== own) tasks = tasks.with(index, next);
        if (outcome.type === "wait") {
          waitMs = Math.min(waitMs, outcome.ms ?? CHECK_MS);
          if (outcome.ifSuperseded) crashing.set(index, outcome.ifSuperseded);
          break;
        }
        if (outcome.type === "next" && outcome.writes !== undefined) {
          const written = await (isFirstUse
            ? this.#writeWithImages(stored, { tasks }, leadership, outcome)
            : this.#write(stored, { tasks }, leadership, outcome));
          if (written === undefined) return 0;
          stored = written;
          tasks = stored.record.tasks ?? [];
        }
        progress.memories.delete(`${index}.${own.step}`);
      }
    }
    if (crashing.size > 0 && this.#options.deployments.queue.list(stored.project).length > 0) {
      tasks = afterGivingWay(tasks, crashing);
    }
    if (tasks.every(hasEnded)) {
      const ended = withReverts(stored.project, program, tasks);
      await this.#finish(stored, program, this.#lookAgain(stored, program, ended), leadership);
    } else if (tasks !== stored.record.tasks) {
      await this.#write(stored, { tasks }, leadership);
    }
    return waitMs;
  }

  /** A deployment has not succeeded if a container that was ready has failed while others were awaited. */
  #lookAgain(
    { project, record }: StoredDeployment,
    program: Program,
    tasks: TaskRecord[],
  ): TaskRecord[] {
    if (!isOneOf(record.action, ["up", "rollback"]) || tasks.some(({ failure }) => failure))
      return tasks;
    const { reader } = this.#options;
    return tasks.map((task, index) => {
      const failure = failureSince(program.tasks[index]?.steps.at(-1), { project, reader });
      return failure ? { ...task, state: "failed", failure } : task;
    });
  }

  /** Marks the tasks whose new containers may have taken writes. */
  #noteHealth(
    { project, record }: StoredDeployment,
    program: Program,
    progress: Progress,
  ): TaskRecord[] {
    const { tasks = [] } = record;
    const isOpen = (task: TaskRecord): boolean =>
      deploysNewVersion(task) && !task.wasHealthy && !isOneOf(task.state, ["waiting", "skipped"]);
    progress.inherited ??= tasks.flatMap(({ state }, index) => (state === "applying" ? index : []));
    if (!tasks.some(isOpen)) return tasks;
    const units = this.#options.reader.units(project);
    const serving = servingServices(units, program);
    const isService = ({ service }: TaskRecord): boolean =>
      units.some((one) => one.service === service && one.model && !isJob({ model: one.model }));
    const isDue = (task: TaskRecord, index: number): boolean =>
      isOpen(task) &&
      (serving.has(task.service) || (!!progress.inherited?.includes(index) && isService(task)));
    if (!tasks.some(isDue)) return tasks;
    return tasks.map((task, index) => (isDue(task, index) ? { ...task, wasHealthy: true } : task));
  }

  #look(
    stored: StoredDeployment,
    { task, files, runs }: Pick<Program, "files" | "runs"> & { readonly task: Task },
    index: number,
    position: number,
    { memories }: Progress,
    term: number,
  ): Outcome {
    const { project, id, key, modRevision } = stored;
    const step = task.steps[position];
    if (step === undefined) return { type: "next" };
    // Grants and limits may have changed since the submission, or other units may have used them up.
    if (position === task.steps.findIndex(isWrite)) {
      try {
        refuseUnconfined(this.#options.confinement, project, runs);
      } catch (error) {
        if (!NodeError.is(error)) throw error;
        return { type: "fail", failure: failureOf(error) };
      }
    }
    const nowMs = this.#options.now();
    const name = `${index}.${position}`;
    const memory = memories.get(name) ?? new StepMemory(nowMs);
    memories.set(name, memory);
    const fence = [unchanged(key, modRevision)];
    const origin = { deployment: `${project}/${id}`, term };
    const run = { origin, project, id: `${id}.${name}`, task, files, fence, memory, nowMs };
    const stepRun = { ...this.#options, ...run };
    const held = position === 0 ? awaitDependencies(stepRun) : undefined;
    return held ?? runStep(step, stepRun);
  }

  async #finish(
    stored: StoredDeployment,
    program: Program,
    tasks: TaskRecord[],
    leadership: number,
  ): Promise<void> {
    const { revisions, log } = this.#options;
    const { project, id, record } = stored;
    const warnings = [...record.warnings];
    const failure = tasks.find((task) => task.failure)?.failure;
    const outcome: ProjectRevision["outcome"] =
      failure && (failure.code === "cancelled" ? "cancelled" : "failed");
    const phase = outcome ?? "done";
    // The revision keeps the declaration, so that comes first.
    if (!(await concludeDeclaration(stored, phase === "done", leadership, this.#options))) return;
    if (record.revision !== undefined) {
      const withData = !!record.restores && tasks[0]?.role === "data" && tasks[0].state === "done";
      const result = { ...(outcome && { outcome }), ...(withData && { withData }) } as const;
      await revisions
        .end(project, record.author, record.restores, result)
        .catch((error: unknown) => {
          if (!NodeError.is(error) || error.code !== "bad-request") throw error;
          warnings.push(`warning: cannot record the revision: ${error.message}`);
        });
    }
    if (record.action === "up" || record.action === "rollback") {
      if (record.revision === undefined) await revisions.restate(project);
      await this.#options.sources.prune(project, stored.modRevision);
    }
    const ready = readyContainers(program, tasks);
    await revisions.confirm(project, workingGroups(project, this.#options, Date.now(), ready));
    if (record.action === "up" && phase === "done") {
      await confirmRevision(project, program, this.#options);
    }
    const change = {
      tasks,
      phase,
      warnings,
      ...(phase === "failed" && failure && { failure }),
      ...(phase === "failed" &&
        record.revision !== undefined && {
          versions: versionsAfter(program, this.#options.reader.units(project)),
        }),
    } as const;
    const written = await (phase === "cancelled"
      ? this.#write(stored, change, leadership)
      : this.#writeWithImages(stored, change, leadership));
    if (written) {
      log.info(
        { project, id, action: record.action, phase, code: failure?.code },
        "deployment ended",
      );
    }
  }

  /** Like `#write`, and makes the staged images the project's own. */
  #writeWithImages(
    stored: StoredDeployment,
    change: Partial<DeploymentRecord>,
    leadership: number,
    { writes = [], compare = [] }: Writes = {},
  ): Promise<StoredDeployment | undefined> {
    const { staged = {}, ...record } = stored.record;
    const tags = adoptTags(this.#options, stored.project, staged).map((write) => [write]);
    const all = { writes: [...tags, ...writes], compare };
    return this.#write({ ...stored, record }, change, leadership, all);
  }

  /** Resolves to undefined if the deployment has changed meanwhile, or the leader has. */
  async #write(
    stored: StoredDeployment,
    change: Partial<DeploymentRecord>,
    leadership: number,
    { writes = [], compare = [] }: Writes = {},
  ): Promise<StoredDeployment | undefined> {
    const { store, deployments } = this.#options;
    const { key, modRevision } = stored;
    const record = { ...stored.record, ...change };
    const guarded = writes.map((success) => ({ compare: [], success }));
    // Only hundreds of replicas need several transactions. Repeating the earlier ones is harmless.
    const parts = transactions(guarded, REQUEST_BYTES / 4, txnOpsMax(store)).map(nested);
    const last: RequestOp[] = [...(parts.pop() ?? []), deployments.putOp(key, record)];
    let revision = 0;
    for (const success of [...parts, last]) {
      const write = { compare: [unchanged(key, modRevision), ...compare], success };
      const result = await commit(this.#options, leadership, write);
      if (!result.succeeded) return undefined;
      revision = result.revision;
    }
    return { ...stored, record, modRevision: revision };
  }
}

/** Returns the containers that a program has found ready. Those awaited after a checkpoint had the old files. */
function readyContainers(program: Program, tasks: readonly TaskRecord[]): string[] {
  return program.tasks
    .filter(({ service }, index) => service !== "" && tasks[index]?.state === "done")
    .flatMap(({ steps }) => steps)
    .flatMap((step) => (step.type === "await" && step.until === "ready" ? step.units : []));
}

/** Decides whether a task may proceed, given the progress of all tasks. */
function gateOf({ after, unless = [] }: Task, all: TaskRecord[]): "open" | "closed" | "skip" {
  const isLost = (index: number): boolean =>
    isOneOf(all[index]!.state, ["failed", "reverted", "skipped"]);
  if (unless.some(isLost) || after.some(({ task, required }) => required && isLost(task))) {
    return "skip";
  }
  return after.every(({ task }) => hasEnded(all[task]!)) ? "open" : "closed";
}

/**
 * Fails the tasks that wait for crashing containers, so that a later command can begin. Nothing changes while
 * another task is in progress, because a program may crash only until its database is up.
 */
function afterGivingWay(
  tasks: TaskRecord[],
  crashing: ReadonlyMap<number, DeploymentFailure>,
): TaskRecord[] {
  if (tasks.some(({ state }, index) => state === "applying" && !crashing.has(index))) return tasks;
  return tasks.map((task, index) => {
    const failure = crashing.get(index);
    return failure ? { ...task, state: "failed", failure } : task;
  });
}

/** Returns `own` if nothing has changed. */
function afterOutcome(own: TaskRecord, { steps }: Task, outcome: Outcome): TaskRecord {
  if (outcome.type === "wait")
    return own.state === "applying" ? own : { ...own, state: "applying" };
  if (outcome.type === "fail") {
    return { ...own, state: outcome.isReverted ? "reverted" : "failed", failure: outcome.failure };
  }
  const step = own.step + (outcome.skips ? 2 : 1);
  return { ...own, step, state: step >= steps.length ? "done" : "applying" };
}
