import { isActiveDeployment } from "@flotilla/client/internal";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { claimFence, claimsOn } from "../../../state/data/claims.js";
import { unchanged } from "../../../state/writes/registry.js";
import { type Checkpoint, checkpointsOf, dropWrites, machinesOf } from "../../data/index.js";
import type { FeatureContext } from "../../feature.js";
import { deployedGroups, type Projects } from "../../projects/index.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import { lastWorkedOf } from "../rollback/way-back.js";
import { DEFAULT_KEPT_MS, expiredCheckpoints, KEPT_BY_DEFAULT } from "./plan/policy.js";

/** The parts of the daemon that {@link ExpiryController} uses. */
export interface ExpiryOptions
  extends Pick<FeatureContext, "store" | "keys" | "view" | "models" | "log">,
    Pick<Projects, "revisions" | "ownership"> {
  readonly deployments: Pick<DeploymentLog, "list">;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/** A default checkpoint that is to be deleted. */
interface Due {
  readonly checkpoint: Checkpoint;
  readonly reason: "age" | "number" | "disk";
}

/** The time between two looks at the checkpoints. A machine reports its freed space meanwhile. */
const CHECK_MS = 30_000;

/**
 * Deletes default checkpoints after {@link DEFAULT_KEPT_MS}, beyond {@link KEPT_BY_DEFAULT} in a project, and
 * from a disk that runs short. The way back from a failed version stays for as long as that is deployed.
 */
export class ExpiryController implements Controller {
  readonly #options: ExpiryOptions;
  #checkedAt = -Infinity;

  constructor(options: ExpiryOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, now } = this.#options;
    const records = [...view.records.checkpoint.values()].map(({ value }) => value);
    const projects = new Set(records.flatMap((one) => (one.isDefault ? one.project : [])));
    if (projects.size === 0) return undefined;
    // The clock may have been set back.
    const sinceMs = Math.abs(now() - this.#checkedAt);
    if (sinceMs < CHECK_MS) return CHECK_MS - sinceMs;
    this.#checkedAt = now();

    const due: Due[] = [];
    for (const project of projects) due.push(...(await this.#dueIn(project)));

    // One deletion may be enough for a disk.
    const [oldestOnDisk] = due
      .filter(({ reason }) => reason === "disk")
      .toSorted((a, b) => a.checkpoint.at - b.checkpoint.at);
    for (const one of due) {
      if (one.reason !== "disk" || one === oldestOnDisk) await this.#delete(one, leadership);
    }
    return CHECK_MS;
  }

  async #dueIn(project: string): Promise<Due[]> {
    const { view, deployments, now } = this.#options;
    if (deployments.list(project).some(({ record }) => isActiveDeployment(record))) return [];

    const all = checkpointsOf(view, project).filter(({ isDefault }) => isDefault);
    const due = all.flatMap((checkpoint, index): Due[] => {
      const newer = all.length - 1 - index;
      const disks = machinesOf(checkpoint).map((id) => view.machines.get(id)?.value.disk);
      if (now() - checkpoint.at >= DEFAULT_KEPT_MS) return [{ checkpoint, reason: "age" }];
      if (disks.includes("full") || (disks.includes("low") && newer > 0)) {
        return [{ checkpoint, reason: "disk" }];
      }
      return newer >= KEPT_BY_DEFAULT ? [{ checkpoint, reason: "number" }] : [];
    });
    if (due.length === 0) return [];

    const revisions = await this.#options.revisions.known(project);
    const deployed = deployedGroups(project, this.#options);
    const wayBack = lastWorkedOf(revisions, deployed, checkpointsOf(view, project));
    // Retries of an upgrade must not push out the last good data. The function counts a new checkpoint.
    const surplus = expiredCheckpoints(all, revisions, KEPT_BY_DEFAULT + 1);
    return due
      .filter(({ checkpoint }) => checkpoint.revision !== wayBack?.revision)
      .filter(({ checkpoint, reason }) => reason !== "number" || surplus.includes(checkpoint));
  }

  /** Deletes a checkpoint, unless an operation uses it. The next check repeats a write that is overtaken. */
  async #delete({ checkpoint, reason }: Due, leadership: number): Promise<void> {
    const { view, keys, log } = this.#options;
    const { id, project, revision } = checkpoint;
    const known = view.records.checkpoint.get(id);
    if (known === undefined || claimsOn(view, `checkpoint:${id}`).length > 0) return;

    const fence = claimFence(this.#options);
    const { succeeded } = await commit(this.#options, leadership, {
      compare: [unchanged(keys.of("checkpoint", id), known.modRevision), fence.compare],
      success: [...dropWrites([id], this.#options), fence.write],
    });
    if (succeeded) log.info({ project, revision, reason }, "deleted a default checkpoint");
  }
}
