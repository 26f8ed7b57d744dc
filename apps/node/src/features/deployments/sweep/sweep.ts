import { isActiveDeployment } from "@flotilla/client/internal";
import type { Compare } from "@flotilla/kv";
import { backgroundTask } from "../../../background-task.js";
import type { Controller } from "../../../engine/engine.js";
import { claimFence, claimsByName } from "../../../state/data/claims.js";
import { deleteOp, noneUnder, unchanged } from "../../../state/writes/registry.js";
import { deletionsMax } from "../../../store/txn-limit.js";
import type { FeatureContext } from "../../feature.js";
import { lastFilesKey, resourceId } from "../../projects/index.js";
import { noNewUses, removalOps } from "../../secrets/index.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import { type FileSource, type GeneratedFile, type Scope, unusedFiles } from "./unused-files.js";

/** The parts of the daemon that {@link Sweep} uses. */
export interface SweepOptions extends FileSource, Pick<FeatureContext, "store" | "keys" | "log"> {
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

const INTERVAL_MS = 60_000;
/** The pause between the transactions that delete a backlog. */
const BACKLOG_MS = 250;
/** The time in which a client without a reservation, such as `compose run`, must use its upload. */
const GRACE_MS = 600_000;
/** A command waits for at most this many transactions. The periodic pass deletes the rest. */
const TRANSACTIONS_MAX = 8;
/** A file has its metadata, its values and its owner record. */
const DELETIONS_PER_FILE = 3;

/**
 * Deletes the generated secrets and config files that nothing refers to. It decides from the present
 * records alone, so it also finds what failed commands have left.
 */
export class Sweep implements Controller {
  readonly #options: SweepOptions;
  /** When each file was first seen unused. A new leader starts again, and so only acts later. */
  #unusedSince = new Map<string, number>();
  #leadership: number | undefined;
  #dueMs = 0;

  constructor(options: SweepOptions) {
    this.#options = options;
  }

  /** Deletes the files of idle projects once they have been unused for the grace period. */
  async run(leadership: number): Promise<number> {
    const nowMs = this.#options.now();
    if (nowMs < this.#dueMs) return this.#dueMs - nowMs;
    if (leadership !== this.#leadership) this.#unusedSince.clear();
    this.#leadership = leadership;

    const busy = this.#busyProjects();
    const due = this.#expiredFiles(nowMs).filter(({ project }) => !busy.has(project));
    const project = due[0]?.project;
    if (project !== undefined) await this.#delete(project, due);

    const waitMs = project === undefined ? INTERVAL_MS : BACKLOG_MS;
    this.#dueMs = nowMs + waitMs;
    return waitMs;
  }

  /**
   * Sweeps the project of a successful deployment, just before that ends. No grace period is needed,
   * because any other `up` reads the project again afterwards. Never rejects.
   */
  async afterSuccess({ project, id, createRevision }: StoredDeployment): Promise<void> {
    const { deployments, log } = this.#options;
    // A newer file may be that of a one-off container which is about to be submitted.
    const isDue = ({ modRevision }: GeneratedFile): boolean =>
      modRevision < createRevision && deployments.find(project, id)?.record.phase === "running";
    const task = backgroundTask(log, `delete the unused files of project ${project}`);
    await task.watch(this.#sweepNow({ project, succeeded: id }, isDue));
  }

  /** Deletes the files of a project that is being removed, including those that `down` has kept. */
  async beforeRemoval(project: string): Promise<void> {
    const { store, keys, view } = this.#options;
    const { revision } = await store.delete(lastFilesKey(keys, project));
    await view.reaches(revision);
    await this.#sweepNow({ project, isRemoved: true }, () => !this.#isDeploying(project));
  }

  async #sweepNow(scope: Scope, isDue: (file: GeneratedFile) => boolean): Promise<void> {
    for (let count = 0; count < TRANSACTIONS_MAX; count++) {
      const due = unusedFiles(this.#options, scope).filter(isDue);
      if (due.length === 0) return;
      await this.#delete(scope.project, due);
    }
  }

  /** Updates the ages of the unused files, and returns those whose grace period is over. */
  #expiredFiles(nowMs: number): GeneratedFile[] {
    const earlier = this.#unusedSince;
    this.#unusedSince = new Map();
    const expired: GeneratedFile[] = [];
    for (const file of unusedFiles(this.#options)) {
      const id = `${resourceId(file)}@${file.modRevision}`;
      const sinceMs = earlier.get(id) ?? nowMs;
      this.#unusedSince.set(id, sinceMs);
      if (nowMs - sinceMs >= GRACE_MS) expired.push(file);
    }
    return expired;
  }

  /** Returns the projects on which a command works. An `up` uploads files before it can claim them. */
  #busyProjects(): Set<string> {
    const { view } = this.#options;
    const busy = new Set(claimsByName(view, "project").keys());
    for (const project of view.records.project.keys()) {
      if (this.#isDeploying(project)) busy.add(project);
    }
    return busy;
  }

  #isDeploying(project: string): boolean {
    return this.#options.deployments.list(project).some(({ record }) => isActiveDeployment(record));
  }

  /**
   * Deletes as many of a project's files as fit in one transaction. It deletes none if a use, a claim or
   * a reservation may be newer than the view, so it is safe on any manager and at any delay.
   */
  async #delete(project: string, files: readonly GeneratedFile[]): Promise<void> {
    const { store, keys, view, log } = this.#options;
    const size = Math.floor(deletionsMax(store) / DELETIONS_PER_FILE);
    const batch = files.filter((file) => file.project === project).slice(0, size);
    const nothingNewUnder = (prefix: string): Compare => ({
      ...noneUnder(prefix),
      target: "mod",
      result: "less",
      revision: view.revision + 1,
    });

    const fence = claimFence(this.#options);
    const { succeeded, revision } = await store.txn({
      compare: [
        fence.compare,
        ...noNewUses(keys, view),
        nothingNewUnder(keys.of("deployment", `${project}/`)),
        nothingNewUnder(keys.of("retained", "")),
        ...batch.map(({ kind, name, modRevision }) => unchanged(keys.of(kind, name), modRevision)),
      ],
      success: [
        fence.write,
        ...batch.flatMap(({ kind, name }) => removalOps(keys, kind, name)),
        ...batch.map((file) => deleteOp(keys.of("owner", resourceId(file)))),
      ],
    });
    await view.reaches(revision);
    if (succeeded) log.info({ project, files: batch.length }, "deleted unused files");
  }
}
