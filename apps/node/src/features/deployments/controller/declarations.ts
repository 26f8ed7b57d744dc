import { isActiveDeployment } from "@flotilla/client/internal";
import { Attempts } from "../../../engine/attempts.js";
import { type CommitContext, commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { deleteOp } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import {
  concluded,
  type Declaration,
  declarationsVersion,
  declarationWrite,
  type Reading,
  type WriteSource,
} from "../../projects/index.js";
import type { DeploymentLog, StoredDeployment } from "../queue/deployment-log.js";
import { withoutPending } from "../queue/pending.js";

/** The parts of the daemon that {@link DeclarationController} uses. */
export interface DeclarationControllerOptions
  extends WriteSource,
    Pick<FeatureContext, "store" | "log"> {
  readonly deployments: DeploymentLog;
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

/** The least time between two passes, each of which reads every project. */
const PASS_MS = 2_000;

/** Stores the outcome of the deployment that is ending. Resolves to false if that must be repeated. */
export async function concludeDeclaration(
  { project, id }: StoredDeployment,
  hasSucceeded: boolean,
  leadership: number,
  options: WriteSource & CommitContext,
): Promise<boolean> {
  if (options.view.records.declaration.get(project)?.value.pending?.deployment !== id) return true;
  const conclude = ({ declaration, deployed }: Reading): Declaration =>
    concluded(declaration, hasSucceeded, deployed);
  const write = await declarationWrite(project, conclude, options);
  return (await commit(options, leadership, write)).succeeded;
}

/**
 * Stores what has changed without a deployment: it imports units that were written directly and
 * projects that have no declaration, and concludes deployments that were cancelled.
 */
export class DeclarationController implements Controller {
  readonly #options: DeclarationControllerOptions;
  readonly #attempts: Attempts;
  #last = { version: "", atMs: -Infinity };

  constructor(options: DeclarationControllerOptions) {
    this.#options = options;
    this.#attempts = new Attempts("update the declaration of", options.log, options.now);
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, now } = this.#options;
    const version = `${declarationsVersion(view)} ${view.versionOf("deployment")}`;
    if (version === this.#last.version) return undefined;
    const waitMs = this.#last.atMs + PASS_MS - now();
    if (waitMs > 0) return waitMs;

    const projects = new Set([...view.records.project.keys(), ...view.records.declaration.keys()]);
    const retryMs = await this.#attempts.each([...projects], (name) =>
      this.#store(name, leadership),
    );
    this.#last = { version: retryMs === undefined ? version : "", atMs: now() };
    return retryMs;
  }

  /**
   * Brings an idle project's stored declaration up to date, or deletes it if the project is gone.
   * If another write overtakes this one, that change causes another pass.
   */
  async #store(project: string, leadership: number): Promise<undefined> {
    const options = this.#options;
    const { view, keys, deployments } = options;
    if (deployments.list(project).some(({ record }) => isActiveDeployment(record))) return;

    const owner = view.lookup("project", project);
    const stored = view.lookup("declaration", project);
    const key = keys.of("declaration", project);
    const conclude = (reading: Reading): Declaration =>
      withoutPending(project, reading, deployments);
    const write =
      owner.type === "absent"
        ? { compare: [owner.unchanged, stored.unchanged], success: [deleteOp(key)] }
        : await declarationWrite(project, conclude, options);
    if (write.success.length > 0) await commit(options, leadership, write);
  }
}
