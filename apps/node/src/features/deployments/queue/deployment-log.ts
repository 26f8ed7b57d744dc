import { isActiveDeployment } from "@flotilla/client/internal";
import type { RequestOp } from "@flotilla/kv";
import { NodeError } from "../../../errors.js";
import { encodeRecord, type RolloutRecord } from "../../../state/records.js";
import type { GuardedWrite } from "../../../state/writes/guarded-writes.js";
import {
  deleteOp,
  FENCED_ATTEMPTS,
  type Fencing,
  noneUnder,
  putOp,
  unchanged,
} from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import type { Program } from "../plan/program.js";
import { decodeProgram, encodeProgram } from "../plan/stored-program.js";
import type { DeploymentRecord } from "../records.js";
import { newsOps } from "./news.js";
import { DeploymentQueue } from "./queue.js";
import { isUndoable } from "./undoable.js";

/** A deployment as the view has it. */
export interface StoredDeployment {
  readonly project: string;
  readonly id: string;
  readonly key: string;
  readonly record: DeploymentRecord;
  readonly createRevision: number;
  readonly modRevision: number;
}

/** The conditions under which a project may be reserved. */
export interface Reservation {
  /** The ID that the newest deployment must have. */
  readonly after?: string | undefined;
  /** The ID of an active deployment to cancel. */
  readonly cancels?: string | undefined;
}

/** The parts of a transaction besides a deployment's record. Each attempt asks for them again. */
interface SameTransaction {
  readonly fencing?: Fencing;
  /** Its `fields` are added to the record. */
  readonly alongside?: () => Promise<
    GuardedWrite & { readonly fields?: Partial<DeploymentRecord> }
  >;
}

/**
 * The deployments that are kept for each project. A follower must still find its own after the next
 * ones have begun.
 */
const KEPT = 5;
const ATTEMPTS = 20;
/** A program is stored in parts, because etcd's default --max-request-bytes is 1.5 MiB. */
const PART_BYTES = 256 * 1024;

/** The deployments of projects. At most one of each project is active. */
export class DeploymentLog {
  readonly queue: DeploymentQueue;
  readonly #options: Pick<FeatureContext, "store" | "keys" | "view">;

  /** `now` returns milliseconds since the epoch. */
  constructor(
    options: Pick<FeatureContext, "store" | "keys" | "view">,
    now: () => number = () => Date.now(),
  ) {
    this.queue = new DeploymentQueue(options, now);
    this.#options = options;
  }

  /** Lists a project's deployments, oldest first. */
  list(project: string): StoredDeployment[] {
    return [...this.#options.view.records.deployment.keys()]
      .filter((name) => name.startsWith(`${project}/`))
      .flatMap((name) => this.find(project, name.slice(project.length + 1)) ?? [])
      .sort((a, b) => a.createRevision - b.createRevision);
  }

  find(project: string, id: string): StoredDeployment | undefined {
    const { view, keys } = this.#options;
    const known = view.records.deployment.get(`${project}/${id}`);
    if (known === undefined) return undefined;
    const { value: record, createRevision, modRevision } = known;
    const key = keys.of("deployment", `${project}/${id}`);
    return { project, id, key, record, createRevision, modRevision };
  }

  /** Like `find`, but throws NodeError `not-found`. */
  get(project: string, id: string): StoredDeployment {
    const found = this.find(project, id);
    if (found !== undefined) return found;
    throw new NodeError("not-found", `project ${project} has no deployment ${id}`, {
      hint: `only the last ${KEPT} are kept`,
    });
  }

  /** Returns the deployment that a plain rollback undoes. It is kept, however many others follow. */
  lastChange(project: string): StoredDeployment | undefined {
    return this.list(project).findLast(({ record }) => isUndoable(record));
  }

  /** Tells whether a project has no active deployment, and its last change has not failed. */
  hasSucceeded(project: string): boolean {
    const isActive = this.list(project).some(({ record }) => isActiveDeployment(record));
    const { phase = "done" } = this.lastChange(project)?.record ?? {};
    return !isActive && phase === "done";
  }

  /** Tells whether the last `up` that has ended did not succeed, whether or not it was to change anything. */
  hasLastUpFailed(project: string): boolean {
    const ups = this.list(project).filter(({ record }) => record.action === "up");
    const last = ups.findLast(({ record }) => !isActiveDeployment(record));
    return last !== undefined && last.record.phase !== "done";
  }

  /** Returns the rollouts that have failed after the last task for their unit was done. */
  unreportedRollouts(project: string): (RolloutRecord & { readonly service: string })[] {
    const { rollouts } = this.#options.view;
    const all = this.list(project);
    const lastRollback = all.findLastIndex(
      ({ record }) => record.restores && record.phase === "done",
    );
    const tasks = all
      .slice(lastRollback + 1)
      .filter(({ record }) => record.action === "up")
      .flatMap(({ record, createRevision }) =>
        (record.tasks ?? []).map((task) => [task.unit, { ...task, createRevision }] as const),
      );
    return [...new Map(tasks).values()].flatMap(({ unit = "", service, state, createRevision }) => {
      const rollout = rollouts.get(unit);
      const isUnreported = state === "done" && rollout && rollout.modRevision > createRevision;
      return isUnreported && rollout.value.failure ? { ...rollout.value, service } : [];
    });
  }

  /** Throws NodeError if a deployment has ended, so that work for it must change nothing. */
  refuseEnded(project: string, id: string): void {
    const { record } = this.find(project, id) ?? {};
    if (record === undefined || isActiveDeployment(record)) return;
    const message = `the ${record.action} of project ${project} was cancelled`;
    throw new NodeError("project-conflict", record.failure?.message ?? message);
  }

  /** Creates a deployment, unless it exists. Throws `deployment-in-progress` if another is in the way. */
  async reserve(
    project: string,
    id: string,
    record: DeploymentRecord,
    { after, cancels }: Reservation,
  ): Promise<StoredDeployment> {
    const { store, keys, view } = this.#options;
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const own = this.find(project, id);
      if (own !== undefined) return own;

      const all = this.list(project);
      const last = all.at(-1);
      const isActive = last !== undefined && isActiveDeployment(last.record);
      const isBlocked = isActive && last.id !== cancels;
      const isOvertaken = after !== undefined && after !== (last?.id ?? "");
      if (isBlocked || isOvertaken) throw inProgress(project, last);
      // Only the first in the queue may begin, or a rollback that cancels the active deployment.
      const [next = id] = isActive ? [] : this.queue.list(project);
      if (next !== id) throw inProgress(project, undefined);

      // The write fails if any deployment of the project is newer than the view. Either way, the
      // next attempt sees the result.
      const lastChange = this.lastChange(project);
      const expired = all.slice(0, 1 - KEPT).filter((old) => old.id !== lastChange?.id);
      const range = noneUnder(keys.of("deployment", `${project}/`));
      const cancellations = isActive ? this.#cancellationOps(last) : [];
      const { revision } = await store.txn({
        compare: [{ ...range, target: "mod", result: "less", revision: view.revision + 1 }],
        success: [
          this.putOp(keys.of("deployment", `${project}/${id}`), record),
          ...cancellations,
          ...this.queue.deletions(project, id),
          ...expired.flatMap((old) => this.deletions(old)),
        ],
      });
      await view.reaches(revision);
    }
    throw inProgress(project, this.list(project).at(-1));
  }

  /** A rollback may have restored data before it is cancelled, and that is announced. */
  #cancellationOps({ key, project, record }: StoredDeployment): RequestOp[] {
    const ended = { ...record, phase: "cancelled", endedAt: Date.now() } as const;
    return [this.putOp(key, ended), ...newsOps(this.#options, project, ended)];
  }

  /** Changes a record, unless `change` returns undefined. It is called again after a concurrent change. */
  async update(
    project: string,
    id: string,
    change: (known: DeploymentRecord) => DeploymentRecord | undefined,
    { fencing, alongside }: SameTransaction = {},
  ): Promise<StoredDeployment> {
    const { store, view } = this.#options;
    for (let attempt = 0; attempt < (fencing ? FENCED_ATTEMPTS : ATTEMPTS); attempt++) {
      const known = this.get(project, id);
      const changed = change(known.record);
      if (changed === undefined) return known;

      const { compare = [], success = [], fields } = (await alongside?.()) ?? {};
      const record = { ...changed, ...fields };
      const fence = fencing?.();
      const { succeeded, revision } = await store.txn({
        compare: [
          unchanged(known.key, known.modRevision),
          ...compare,
          ...(fence ? [fence.compare] : []),
        ],
        success: [this.putOp(known.key, record), ...success, ...(fence ? [fence.write] : [])],
      });
      await view.reaches(revision);
      if (succeeded) return { ...known, record, modRevision: revision };
    }
    throw new NodeError("project-conflict", `deployment ${id} keeps changing`, {
      hint: "try again",
    });
  }

  /** Stores a program. Resolves to false if the deployment has one already. */
  async saveProgram(stored: StoredDeployment, program: Program): Promise<boolean> {
    const { store } = this.#options;
    const bytes = Buffer.from(encodeProgram(program));
    for (let start = 0; start < bytes.length; start += PART_BYTES) {
      const key = this.#prefix(stored) + `${start / PART_BYTES}`.padStart(4, "0");
      const request = { key: Buffer.from(key), value: bytes.subarray(start, start + PART_BYTES) };
      const success: RequestOp[] = [{ type: "put", request }];
      if (!(await store.txn({ compare: [unchanged(key, 0)], success })).succeeded) return false;
    }
    return true;
  }

  /** Reads a program. Resolves to undefined if it is missing or damaged. */
  async program(stored: StoredDeployment): Promise<Program | undefined> {
    const { kvs } = await this.#options.store.range(this.#prefix(stored), { prefix: true });
    try {
      return decodeProgram(Buffer.concat(kvs.map(({ value }) => value)).toString());
    } catch {
      return undefined;
    }
  }

  putOp(key: string, record: DeploymentRecord): RequestOp {
    return putOp(key, encodeRecord("deployment", record));
  }

  /** Returns the operations that delete a deployment and its program. */
  deletions(stored: StoredDeployment): RequestOp[] {
    return [deleteOp(stored.key), this.programDeletion(stored)];
  }

  /** Returns the operation that deletes a deployment's program. */
  programDeletion(stored: StoredDeployment): RequestOp {
    const { key, rangeEnd = key } = noneUnder(this.#prefix(stored));
    return { type: "delete", request: { key, rangeEnd } };
  }

  #prefix({ project, id }: StoredDeployment): string {
    return `${this.#options.keys.privatePrefix}deployments/${project}/${id}/`;
  }
}

function inProgress(project: string, other: StoredDeployment | undefined): NodeError {
  const whose = other ? `: ${other.record.action} by ${other.record.author}` : "";
  return new NodeError(
    "deployment-in-progress",
    `project ${project} has another deployment${whose}`,
    {
      hint: `flotilla compose -p ${project} follow waits for it; then try again`,
    },
  );
}
