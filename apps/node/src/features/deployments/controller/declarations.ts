import { isActiveDeployment } from "@flotilla/client/internal";
import { Attempts } from "../../../engine/attempts.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { deleteOp } from "../../../state/writes/registry.js";
import {
  declarationOf,
  declarationsVersion,
  deployedGroups,
  versionId,
} from "../../projects/index.js";
import type { DeploymentControllerOptions } from "./options.js";

type Options = Pick<
  DeploymentControllerOptions,
  "store" | "keys" | "view" | "models" | "log" | "ownership" | "revisions" | "deployments" | "now"
>;

/** The least time between two passes, each of which looks at every project. */
const PASS_MS = 2_000;

/**
 * Stores what has happened to idle projects without a deployment: a late revert, a move to another
 * machine, and whatever the importer finds. It reads a project's revisions only if the project has changed.
 */
export class DeclarationController implements Controller {
  readonly #options: Options;
  readonly #attempts: Attempts;
  /** A summary of each project as it was when it was last found up to date. */
  readonly #reconciled = new Map<string, string>();
  #last = { version: "", atMs: -Infinity };

  constructor(options: Options) {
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
    for (const name of this.#reconciled.keys()) {
      if (!projects.has(name)) this.#reconciled.delete(name);
    }
    const retryMs = await this.#attempts.each([...projects], (name) =>
      this.#store(name, leadership),
    );
    this.#last = { version: retryMs === undefined ? version : "", atMs: now() };
    return retryMs;
  }

  /** Reconciles an idle project, or deletes the declaration of one that is gone. Returns a delay to retry. */
  async #store(project: string, leadership: number): Promise<number | undefined> {
    const options = this.#options;
    const { view, keys, deployments, revisions } = options;
    if (deployments.list(project).some(({ record }) => isActiveDeployment(record))) return;

    const owner = view.lookup("project", project);
    if (owner.type === "unreadable") return;
    if (owner.type === "absent") {
      const compare = [owner.unchanged, view.lookup("declaration", project).unchanged];
      const success = [deleteOp(keys.of("declaration", project))];
      await commit(options, leadership, { compare, success });
      return;
    }

    // Without its declaration, the project would look like one that has yet to be imported.
    if (view.isUnreadable("declaration", project)) return;

    const summary = this.#summaryOf(project);
    if (summary === this.#reconciled.get(project)) return;
    const write = await revisions.reconciliation(project);
    const isStored =
      write.success.length === 0 || (await commit(options, leadership, write)).succeeded;
    if (!isStored) return PASS_MS;
    this.#reconciled.set(project, summary);
    return undefined;
  }

  #summaryOf(project: string): string {
    const { records } = this.#options.view;
    const groups = deployedGroups(project, this.#options);
    const { data } = declarationOf(project, this.#options);
    return JSON.stringify([
      records.project.get(project)?.modRevision,
      records.declaration.get(project)?.modRevision,
      groups.map((group) => [versionId(group), group.isAutoscaled || Object.keys(group.units)]),
      data.map(({ source }) => source.type === "path" && source.machines),
    ]);
  }
}
