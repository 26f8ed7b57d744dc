import type { DeploymentFailure } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import { Attempts } from "../../../engine/attempts.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { claimFence } from "../../../state/data/claims.js";
import { CLAIM_WAIT_MS } from "../../../state/data/overlap.js";
import { blockerOf, isGranted } from "../accept/claims.js";
import { missingNeed } from "../accept/program-claims.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import { submitUndo } from "./atomic.js";
import type { DeploymentControllerOptions } from "./options.js";
import { ProgressWriter } from "./progress-writer.js";
import { CHECK_MS, TaskRunner } from "./task-runner.js";

/** This leader's knowledge of one active deployment. */
interface Tracked {
  /** The last write of its reservation, and when this leader first saw that. */
  renewal?: { readonly modRevision: number; readonly atMs: number };
  /** Since when another operation has been in its way. */
  blockedSinceMs?: number;
  runner?: TaskRunner;
}

/** How long a client may leave its reservation without renewal. */
const PREPARATION_MS = 30_000;

/**
 * Drives the active deployments on the leader. It ends a reservation whose client has gone. For a
 * submitted deployment, it takes the claims and then has a {@link TaskRunner} run the program.
 */
export class DeploymentController implements Controller {
  readonly #options: DeploymentControllerOptions;
  readonly #attempts: Attempts;
  /** By `PROJECT/ID`. */
  readonly #tracked = new Map<string, Tracked>();
  #leadership: number | undefined;

  constructor(options: DeploymentControllerOptions) {
    this.#options = options;
    this.#attempts = new Attempts("advance the deployment", options.log, options.now);
  }

  run(leadership: number): Promise<number | undefined> {
    const { records } = this.#options.view;
    const due: string[] = [];
    for (const [name, { value }] of records.deployment) {
      const [project = ""] = name.split("/");
      if (isActiveDeployment(value) || !records.project.has(project)) due.push(name);
    }

    // Forget the deployments that have ended, and everything from an earlier term.
    for (const name of this.#tracked.keys()) {
      if (leadership !== this.#leadership || !due.includes(name)) this.#tracked.delete(name);
    }
    this.#leadership = leadership;

    return this.#attempts.each(due, (name) => this.#advance(name, leadership));
  }

  /** Advances the deployment `PROJECT/ID`. Returns the time until it needs another pass, if it does. */
  async #advance(name: string, leadership: number): Promise<number | undefined> {
    const { deployments, view } = this.#options;
    const [project = "", id = ""] = name.split("/");
    const stored = deployments.find(project, id);
    if (stored === undefined) return undefined;

    // The deployments of a removed project are deleted.
    const owner = view.lookup("project", project);
    if (owner.type === "absent") {
      const success = deployments.deletions(stored);
      await commit(this.#options, leadership, { compare: [owner.unchanged], success });
      return undefined;
    }
    if (!isActiveDeployment(stored.record)) return undefined;

    const tracked = this.#tracked.getOrInsert(name, {});
    const writer = new ProgressWriter(this.#options, leadership);
    if (stored.record.phase === "preparing") {
      const leftMs = await this.#expire(stored, tracked, writer);
      const { undoes, tasks } = stored.record;
      if (leftMs === 0 || undoes === undefined || tasks !== undefined) return leftMs;
      const refusal = await submitUndo(stored, undoes, leadership, this.#options);
      return refusal ? this.#failBeforeStart(stored, refusal, writer) : 0;
    }

    if (tracked.runner === undefined) {
      const program = await deployments.program(stored);
      if (program === undefined) {
        const failure = { code: "failed", message: "the plan of the deployment is damaged" };
        return this.#failBeforeStart(stored, failure, writer);
      }
      tracked.runner = new TaskRunner(program, leadership, this.#options);
    }

    if (isGranted(stored.record)) return tracked.runner.advance(stored);
    const claimed = await this.#claim(stored, tracked, writer);
    return typeof claimed === "number" ? claimed : tracked.runner.advance(claimed);
  }

  /** Takes the deployment's claims. If it cannot, it returns the time until the next pass. */
  async #claim(
    stored: StoredDeployment,
    tracked: Tracked,
    writer: ProgressWriter,
  ): Promise<StoredDeployment | number> {
    const { view, now } = this.#options;
    const { project, id, record } = stored;

    const blocker = blockerOf(view, `${project}/${id}`, record);
    if (blocker !== undefined) {
      tracked.blockedSinceMs ??= now();
      if (now() - tracked.blockedSinceMs < CLAIM_WAIT_MS) return CHECK_MS;
      const message = `the deployment was not started: it waited ${CLAIM_WAIT_MS / 60_000} minutes for ${blocker.what}`;
      return this.#failBeforeStart(stored, { code: "in-use", message, hint: blocker.hint }, writer);
    }

    const missing = missingNeed(view, record);
    if (missing !== undefined) {
      const message = `the deployment was not started: ${missing.replace(":", " ")} was removed`;
      const hint = missing.startsWith("image:")
        ? "build, load or pull the image, and run the command again"
        : "create it again or deploy without it";
      return this.#failBeforeStart(stored, { code: "in-use", message, hint }, writer);
    }

    const fence = claimFence(this.#options);
    const claims = { operations: [], needs: [], ...record.claims, granted: true };
    const fenced = { compare: [fence.compare], writes: [[fence.write]] };
    const granted = await writer.write(stored, { claims }, fenced);
    return granted ?? 0;
  }

  /** Fails a reservation that was not renewed in time. Returns the time that it has left. */
  async #expire(
    stored: StoredDeployment,
    tracked: Tracked,
    writer: ProgressWriter,
  ): Promise<number> {
    const { modRevision } = stored;
    const nowMs = this.#options.now();
    if (tracked.renewal?.modRevision !== modRevision) {
      tracked.renewal = { modRevision, atMs: nowMs };
    }
    const leftMs = tracked.renewal.atMs + PREPARATION_MS - nowMs;
    if (leftMs > 0) return leftMs;

    const message = "the deployment was not started: its client stopped responding";
    const failure = { code: "abandoned", message, hint: "run the command again" };
    return this.#failBeforeStart(stored, failure, writer);
  }

  /** Fails a deployment that has run no task. Returns 0, so that the next pass follows at once. */
  async #failBeforeStart(
    stored: StoredDeployment,
    failure: DeploymentFailure,
    writer: ProgressWriter,
  ): Promise<number> {
    // Its submission may have created services already.
    const { project, id } = stored;
    const { compare, success } = await this.#options.revisions.conclusion(project, id, {
      outcome: "failed",
    });
    await writer.write(stored, { phase: "failed", failure }, { compare, writes: [[...success]] });
    return 0;
  }
}
