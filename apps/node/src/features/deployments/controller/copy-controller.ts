import { randomUUID } from "node:crypto";
import { isActiveDeployment } from "@flotilla/client/internal";
import type { RequestOp } from "@flotilla/kv";
import type { Caller } from "../../../api/auth/caller.js";
import { Attempts } from "../../../engine/attempts.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { encodeRecord } from "../../../state/records.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { forgetProjectTags } from "../../images/index.js";
import { type CopyRecord, ownedVolumes } from "../../projects/index.js";
import type { Deployer } from "../accept/deployer.js";
import { describeDeployment } from "../api/progress.js";
import { isEmpty } from "../copies/copy-record.js";
import type { CopySource } from "../copies/rules.js";
import type { DeploymentLog } from "../queue/deployment-log.js";

/** The parts of the daemon that {@link CopyController} uses. */
export interface CopyControllerOptions
  extends CopySource,
    Pick<FeatureContext, "store" | "keys" | "log"> {
  readonly deployments: DeploymentLog;
  readonly deployer: Pick<Deployer, "submit">;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

const EXPIRY: Caller = { kind: "local", role: "admin", name: "the expiry of the copy" };
/** The pause after a removal that has failed. */
const RETRY_MS = 600_000;
/** The longest wait for an expiry, because the wall clock may be set meanwhile. */
const WAIT_MAX_MS = 60_000;

/** Notes when copies have their data, and empties those that have expired. */
export class CopyController implements Controller {
  readonly #options: CopyControllerOptions;
  readonly #attempts: Attempts;

  constructor(options: CopyControllerOptions) {
    this.#options = options;
    this.#attempts = new Attempts("maintain the copy", options.log);
  }

  async run(leadership: number): Promise<number | undefined> {
    const projects = [...this.#options.view.records.project];
    const copies = projects.flatMap(([name, { value }]) => (value.copy ? name : []));
    const waitMs = await this.#attempts.each(copies, (name) => this.#advance(name, leadership));
    return waitMs && Math.min(waitMs, WAIT_MAX_MS);
  }

  /**
   * Moves a copy from `filling` to `ready` or from `removing` to `removed`, or submits its `down
   * -v` if it has expired. Returns the time until it must be looked at again.
   */
  async #advance(project: string, leadership: number): Promise<number | undefined> {
    const options = this.#options;
    const { ownership, deployments, deployer, now } = options;
    const copy = ownership.project(project)?.copy;
    const last = deployments.list(project).at(-1);
    if (copy === undefined || last === undefined) return undefined;

    const { id, action, author, at, phase, data } = describeDeployment(last, options);
    if (copy.state === "filling" && action === "up" && (data === "done" || phase === "done")) {
      return this.#write(project, { ...copy, state: "ready" }, leadership);
    }

    if (isActiveDeployment({ phase })) return undefined;
    if (copy.state === "removed") return undefined;
    if (copy.state === "removing" && isEmpty(project, options)) {
      const { expiresAt: _, ...rest } = copy;
      // The next copy of this name starts with its source's images.
      const also = [forgetProjectTags(options.keys, project)];
      return this.#write(project, { ...rest, state: "removed" }, leadership, also);
    }

    if (copy.expiresAt === undefined) return undefined;
    const retryAt = author === EXPIRY.name ? at + RETRY_MS : 0;
    const leftMs = Math.max(copy.expiresAt, retryAt) - now();
    if (leftMs > 0) return leftMs;

    const volumes = [...ownedVolumes(project, options).keys()];
    // `after` refuses it if another deployment has renewed the copy meanwhile.
    const body = { request: { action: "down", volumes, keys: true }, after: id } as const;
    await deployer.submit(project, randomUUID(), body, EXPIRY);
    return undefined;
  }

  /** Stores a copy's record. Returns 0, so that the next pass follows at once. */
  async #write(
    project: string,
    copy: CopyRecord,
    term: number,
    also: readonly RequestOp[] = [],
  ): Promise<number> {
    const known = this.#options.view.records.project.get(project);
    if (known === undefined) return 0;
    const key = this.#options.keys.of("project", project);
    await commit(this.#options, term, {
      compare: [unchanged(key, known.modRevision)],
      success: [putOp(key, encodeRecord("project", { ...known.value, copy })), ...also],
    });
    return 0;
  }
}
