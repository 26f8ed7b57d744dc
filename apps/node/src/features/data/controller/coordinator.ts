import type { DeploymentFailure } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { NodeError } from "../../../errors.js";
import { toJobError } from "../../../job-error.js";
import { withLimit } from "../../../limited.js";
import { claimsOn, operationsOf } from "../../../state/claims.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp, unchanged } from "../../../state/registry.js";
import { downMachines } from "../../../state/roster.js";
import { isRestoredBetween } from "../../../store/restore-store.js";
import type { FeatureContext } from "../../feature.js";
import { newCopyId } from "../../volumes/index.js";
import { runningJobs } from "../jobs.js";
import {
  type CheckpointRecord,
  isOfLiveProject,
  machinesOf,
  type Part,
  type Target,
} from "../records.js";
import { askMachine, Lockstep, type LockstepOptions } from "./lockstep.js";

/** The parts of the daemon that {@link Coordinator} uses. */
export interface CoordinatorOptions
  extends LockstepOptions,
    Pick<FeatureContext, "store" | "keys" | "models"> {}

/** A checkpoint to take, and volumes or paths to fill from it or from an earlier one. */
export interface CaptureJob
  extends Pick<CheckpointRecord, "project" | "revision" | "parts" | "units" | "workers"> {
  /** Follows "cannot" in the message of a failure. */
  readonly verb: string;
  /** The images, secrets and config files of the revision. They are kept with its checkpoint. */
  readonly retains?: string[];
  /** The checkpoint that has the targets' sources. Default: the new one. */
  readonly from?: string;
  readonly targets?: Target[];
}

/** The deployment that a job belongs to, as `PROJECT/ID`, and the leader's term. */
export type Origin = Pick<CheckpointRecord, "deployment" | "term">;

/** Data that is on the machines' disks, and that has no effect until a transaction commits it. */
export type Prepared =
  | { readonly id: string; readonly record: CheckpointRecord }
  | { readonly failure: DeploymentFailure };

const RETRY_MS = 5_000;
/** Less than the 10 s that clients wait by default. */
const CHECK_MS = 5_000;
/** The data is copied ahead again after a wait for jobs, but a frequent job must not prevent the capture. */
const PRECOPIES_MAX = 3;

/**
 * Directs the machines on the leader. An attempt is never resumed: the next leader discards it and
 * starts another. Its record precedes its data and outlives it, so no data is ever unaccounted for.
 */
export class Coordinator implements Controller {
  readonly #options: CoordinatorOptions;
  /** By `ID/MACHINE`. */
  readonly #settling = new Map<string, Promise<void>>();
  #retryAt = new Map<string, number>();
  /** A machine freezes for one checkpoint at a time, so two of them could wait for each other. */
  #turn: Promise<unknown> = Promise.resolve();
  /** Several machines settle one record at once. */
  #updates: Promise<unknown> = Promise.resolve();

  constructor(options: CoordinatorOptions) {
    this.#options = options;
  }

  /** Discards abandoned checkpoints, and has the machines finish what the records ask for. */
  async run(term: number): Promise<number | undefined> {
    const { view, now, log } = this.#options;
    this.#retryAt = new Map([...this.#retryAt].filter(([, at]) => at > now()));
    for (const id of [...view.records.checkpoint.keys()]) {
      const value = view.records.checkpoint.get(id)?.value;
      if (value && this.#isAbandoned(id, value, term)) await this.#discard(id, term);
      for (const machine of this.#unsettled(id)) {
        const key = `${id}/${machine}`;
        if (this.#retryAt.has(key) || this.#settling.has(key)) continue;
        this.#settle(id, machine, term).catch((error: unknown) => {
          this.#retryAt.set(key, now() + RETRY_MS);
          log.warn(
            { id, machine, reason: messageOf(error) },
            "cannot settle a checkpoint; retrying",
          );
        });
      }
    }
    return this.#settling.size + this.#retryAt.size > 0 ? RETRY_MS / 5 : undefined;
  }

  /**
   * Takes a job's checkpoint and stages its targets. With `isTrial`, it only checks that both fit. It
   * never rejects. The caller commits the result; otherwise it is discarded when the deployment ends.
   */
  async prepare(job: CaptureJob, origin: Origin, isTrial: boolean): Promise<Prepared> {
    const id = newCopyId();
    const record = this.#recordOf(id, job, origin);
    using machines = new Lockstep(this.#options, id, record);
    try {
      await this.#settleEarlier(record);
      if (isTrial) {
        await machines.check();
        // The deployment stops services next.
        await machines.untilNoJobs(async () => this.#jobsInTheWay(record, true));
        return { id, record };
      }
      await this.#write(id, record, 0, origin.term);
      return { id, record: await this.#take(id, record, machines) };
    } catch (error) {
      const { message, hint = "fix the cause, and run the command again" } = toJobError(error);
      const text = `cannot ${job.verb}: ${message}; nothing was changed`;
      return { failure: { code: "checkpoint-failed", message: text, hint } };
    }
  }

  /**
   * Throws NodeError if a machine lacks a job's data, or the room for it. Any manager can call it. If the
   * machines need more than {@link CHECK_MS} to measure their data, it resolves without their answer.
   */
  async check(job: CaptureJob): Promise<void> {
    const id = newCopyId();
    const record = this.#recordOf(id, job, { deployment: "", term: 0 });
    await withLimit(new AbortController().signal, CHECK_MS, async (limit) => {
      using machines = new Lockstep(this.#options, id, record, limit);
      await machines.check().catch((error: unknown) => {
        if (limit.aborted) return;
        const { message, hint } = toJobError(error);
        const text = `cannot ${job.verb}: ${message}`;
        throw new NodeError("project-conflict", text, hint ? { hint } : {});
      });
    });
  }

  /**
   * Estimates how long a job pauses its writers, in milliseconds. Any manager can call it. The result is
   * undefined if a machine cannot tell, and twice {@link CHECK_MS} if one cannot list its files in that time.
   */
  async estimatePause(job: CaptureJob): Promise<number | undefined> {
    const id = newCopyId();
    const record = this.#recordOf(id, job, { deployment: "", term: 0 });
    return withLimit(new AbortController().signal, CHECK_MS, async (limit) => {
      using machines = new Lockstep(this.#options, id, record, limit);
      const reports = await machines.allCapable("estimate").catch(() => undefined);
      if (limit.aborted) return 2 * CHECK_MS;
      if (reports?.size !== machinesOf({ parts: record.parts }).length) return undefined;
      return Math.ceil(Math.max(0, ...[...reports.values()].map(({ pausedMs = 0 }) => pausedMs)));
    });
  }

  #recordOf(id: string, job: CaptureJob, origin: Origin): CheckpointRecord {
    const { targets, from = id, verb: _verb, retains: _retains, ...rest } = job;
    return {
      ...rest,
      ...origin,
      state: "taking",
      at: Date.now(),
      pausedMs: 0,
      projectCreatedAt: this.#options.view.records.project.get(job.project)?.value.createdAt ?? 0,
      ...(targets && { staged: { from, targets } }),
    };
  }

  async #take(id: string, record: CheckpointRecord, machines: Lockstep): Promise<CheckpointRecord> {
    const reports = await machines.open();
    const parts = record.parts.map((part) => ({
      ...part,
      sizeBytes: reports.get(part.machine)?.sizes?.[part.name] ?? 0,
    }));
    const awaitJobs = (): Promise<boolean> =>
      machines.awaitJobs(
        (awaitedJobs) => this.#update(id, record.term, (known) => ({ ...known, awaitedJobs })),
        () => this.#jobsInTheWay(record),
      );
    await awaitJobs();
    for (let round = 0; round < PRECOPIES_MAX; round++) {
      await machines.allCapable("precopy");
      if (!(await awaitJobs())) break;
    }
    if (record.workers) await machines.allCapable("stop-workers");
    await machines.all("stop");
    const captured = this.#turn.then(async () => {
      await machines.all("freeze");
      const at = Date.now();
      await machines.all("snapshot");
      return at;
    });
    this.#turn = captured.catch(() => undefined);
    const at = await captured;
    const pauses = [...(await machines.all("copy")).values()].map(({ pausedMs = 0 }) => pausedMs);
    if (record.staged) await machines.all("stage");
    return { ...record, parts, at, pausedMs: Math.max(0, ...pauses) };
  }

  /**
   * Lists the project's jobs that must finish first. A stop would break them, and the checkpoint of an
   * upgrade would have half of their work. A rollback stops them on purpose.
   */
  #jobsInTheWay({ project, parts, staged, revision }: CheckpointRecord, stops = false): string[] {
    const isUpgrade = staged === undefined;
    if (!isUpgrade && revision !== undefined) return [];
    const isInTheWay = ({ pause, method }: Part): boolean =>
      stops || pause === "stop" || (isUpgrade && method === "copy");
    return parts.some(isInTheWay) ? runningJobs(this.#options, project) : [];
  }

  /** Leftovers of an earlier attempt must not become part of this checkpoint, or undo its restore. */
  async #settleEarlier(record: CheckpointRecord): Promise<void> {
    const { project, deployment, term } = record;
    const all = this.#options.view.records.checkpoint;
    for (const id of [...all.keys()]) {
      const value = all.get(id)?.value;
      if (value?.project !== project) continue;
      const isOwn = value.state === "taking" && value.deployment === deployment;
      if (isOwn || this.#isAbandoned(id, value, term)) await this.#discard(id, term);
      for (const machine of this.#unsettled(id)) {
        if (machinesOf(record).includes(machine)) await this.#settle(id, machine, term);
      }
    }
  }

  #isAbandoned(id: string, record: CheckpointRecord, term: number): boolean {
    const { view } = this.#options;
    switch (record.state) {
      case "discarded":
        return false;
      case "ready":
        if (isOfLiveProject(view, record) || view.unreadable.has(`projects/${record.project}`))
          return false;
        return claimsOn(view, `checkpoint:${id}`).length === 0;
      case "taking": {
        // A restore is directed by the manager that got its request, whoever leads.
        if (record.restore === undefined && record.term !== term) return true;
        const holder = record.restore?.holder ?? holderOfDeployment(record.deployment);
        return !operationsOf(view).some((claim) => claim.holder === holder);
      }
    }
  }

  /** Returns the machines that have work left, unless they are down and may return. */
  #unsettled(id: string): string[] {
    const { view } = this.#options;
    const record = view.records.checkpoint.get(id)?.value;
    if (record === undefined || record.state === "taking") return [];
    if (record.state === "ready" && record.staged === undefined) return [];
    const down = downMachines(view).map((machine) => machine.id);
    const parts = record.state === "discarded" ? record.parts : [];
    return machinesOf({ ...record, parts }).filter((machine) => !down.includes(machine));
  }

  #settle(id: string, machine: string, term: number): Promise<void> {
    const key = `${id}/${machine}`;
    const work =
      this.#settling.get(key) ??
      this.#settleOnce(id, machine, term).finally(() => this.#settling.delete(key));
    this.#settling.set(key, work);
    return work;
  }

  async #settleOnce(id: string, machine: string, term: number): Promise<void> {
    const { view } = this.#options;
    const asked = view.records.checkpoint.get(id)?.value;
    if (asked === undefined) return;
    // A machine that was removed from the cluster never answers.
    if (view.machines.has(machine)) {
      await askMachine(this.#options, machine, "settle", id, asked, new AbortController().signal);
    }
    await this.#update(id, term, ({ staged, ...known }) => {
      const isDeleted = (part: Part) => asked.state === "discarded" && part.machine === machine;
      const parts = known.parts.filter((part) => !isDeleted(part));
      const targets = staged?.targets.filter(({ source }) => source.machine !== machine) ?? [];
      if (parts.length + targets.length === 0) return undefined;
      return {
        ...known,
        parts,
        ...(staged && targets.length > 0 && { staged: { ...staged, targets } }),
      };
    });
  }

  /** It fails if the checkpoint has become `ready` meanwhile. */
  async #discard(id: string, term: number): Promise<void> {
    const known = this.#options.view.records.checkpoint.get(id);
    if (known === undefined) return;
    // A restored store cannot tell whether the attempt was committed, and its data is in use.
    const isUnknown = known.value.state === "taking" && isRestoredBetween(known.value.term, term);
    const record = isUnknown ? undefined : ({ ...known.value, state: "discarded" } as const);
    await this.#write(id, record, known.modRevision, term);
  }

  async #update(
    id: string,
    term: number,
    change: (known: CheckpointRecord) => CheckpointRecord | undefined,
  ): Promise<void> {
    const updated = this.#updates.then(async () => {
      const known = this.#options.view.records.checkpoint.get(id);
      if (known) await this.#write(id, change(known.value), known.modRevision, term);
    });
    this.#updates = updated.catch(() => undefined);
    await updated;
  }

  async #write(
    id: string,
    record: CheckpointRecord | undefined,
    modRevision: number,
    term: number,
  ): Promise<void> {
    const { keys, view } = this.#options;
    const key = keys.of("checkpoint", id);
    const project = view.records.checkpoint.get(id)?.value.project;
    const ends = project !== undefined && record?.state !== "ready";
    const { succeeded } = await commit(this.#options, term, {
      compare: [unchanged(key, modRevision)],
      success: [
        record ? putOp(key, encodeRecord("checkpoint", record)) : deleteOp(key),
        ...(ends ? [deleteOp(keys.of("retained", `${project}/${id}`))] : []),
      ],
    });
    if (!succeeded) throw new Error(`checkpoint ${id} was changed concurrently`);
  }
}

/** Returns the holder of the claims of the deployment `PROJECT/ID`. */
export function holderOfDeployment(deployment: string): string {
  return `deployment ${deployment}`;
}
