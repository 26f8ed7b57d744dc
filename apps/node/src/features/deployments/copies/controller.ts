import { randomUUID } from "node:crypto";
import { isActiveDeployment } from "@flotilla/client";
import type { Caller } from "../../../api/auth/caller.js";
import { Attempts } from "../../../engine/attempts.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { NodeError } from "../../../errors.js";
import { encodeRecord } from "../../../state/records.js";
import { putOp, unchanged } from "../../../state/registry.js";
import type { FeatureContext } from "../../feature.js";
import { type CopyRecord, removeProject } from "../../projects/index.js";
import type { Deployer } from "../deployer.js";
import type { DeploymentLog } from "../deployment-log.js";
import { ownedVolumes } from "../owned-volumes.js";
import { describeDeployment } from "../progress.js";
import { type CopyOptions, isEmpty } from "./plan-copy.js";

/** The parts of the daemon that {@link CopyController} uses. */
export interface CopyControllerOptions
  extends CopyOptions,
    Pick<FeatureContext, "store" | "keys" | "log"> {
  readonly deployments: DeploymentLog;
  readonly deployer: Pick<Deployer, "submit">;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

const EXPIRY: Caller = { kind: "local", role: "admin", name: "the expiry of the copy" };
/** The pause after a removal that has failed. */
const RETRY_MS = 600_000;
/** The project's deployments go with it, and a client may still be following the last one. */
const LINGER_MS = 15_000;
/** The wall clock may be set meanwhile. */
const WAIT_MAX_MS = 60_000;

/** Notes when copies have their data, and removes those that have expired. */
export class CopyController implements Controller {
  readonly #options: CopyControllerOptions;
  readonly #attempts: Attempts;

  constructor(options: CopyControllerOptions) {
    this.#options = options;
    this.#attempts = new Attempts(options.log);
  }

  async run(leadership: number): Promise<number | undefined> {
    const projects = [...this.#options.view.records.project];
    const copies = projects.flatMap(([name, { value }]) => (value.copy ? name : []));
    const waitMs = await this.#attempts.each(copies, (name) => this.#advance(name, leadership));
    return waitMs && Math.min(waitMs, WAIT_MAX_MS);
  }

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
    if (copy.state === "removing" && isEmpty(project, options)) {
      return this.#write(project, { ...copy, state: "removed", expiresAt: now() }, leadership);
    }
    if (copy.expiresAt === undefined) return undefined;
    const earliest = copy.state === "removed" ? copy.expiresAt + LINGER_MS : copy.expiresAt;
    const leftMs =
      Math.max(earliest, author === EXPIRY.name && copy.state !== "removed" ? at + RETRY_MS : 0) -
      now();
    if (leftMs > 0) return leftMs;
    if (copy.state === "removed") return this.#forget(project, leadership);
    const volumes = [...ownedVolumes(project, options).keys()];
    // `after` refuses it if another deployment has renewed the copy meanwhile.
    const body = { request: { action: "down", volumes, keys: true }, after: id } as const;
    await deployer.submit(project, randomUUID(), body, EXPIRY);
    return undefined;
  }

  /** A project that an admin has set up with grants, limits or credentials stays. */
  async #forget(project: string, leadership: number): Promise<number | undefined> {
    const { grants = {}, limits = {} } = this.#options.ownership.project(project) ?? {};
    const isSetUp = [...Object.values(grants).flat(), ...Object.values(limits)].length > 0;
    try {
      if (!isSetUp && isEmpty(project, this.#options)) await removeProject(project, this.#options);
    } catch (error) {
      if (!NodeError.is(error) || error.code !== "project-conflict") throw error;
    }
    return this.#write(project, undefined, leadership);
  }

  async #write(project: string, copy: CopyRecord | undefined, term: number): Promise<number> {
    const known = this.#options.view.records.project.get(project);
    if (known === undefined) return 0;
    const key = this.#options.keys.of("project", project);
    const { copy: _, ...rest } = known.value;
    await commit(this.#options, term, {
      compare: [unchanged(key, known.modRevision)],
      success: [putOp(key, encodeRecord("project", { ...rest, ...(copy && { copy }) }))],
    });
    return 0;
  }
}
