import { isActiveDeployment } from "@flotilla/client/internal";
import { Attempts } from "../../../engine/attempts.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { deleteOp } from "../../../state/writes/registry.js";
import {
  deployedGroups,
  type Evidence,
  PROOF_MS,
  runnableGroups,
  storedVerdicts,
  type UnitGroup,
  versionId,
  withEvidence,
} from "../../projects/index.js";
import { readinessOfVersion } from "../plan/version-readiness.js";
import type { DeploymentControllerOptions } from "./options.js";

type Options = Pick<
  DeploymentControllerOptions,
  | "store"
  | "keys"
  | "view"
  | "models"
  | "log"
  | "ownership"
  | "revisions"
  | "deployments"
  | "reader"
  | "now"
>;

/** The least time between two passes. */
const PASS_MS = 1_000;

/**
 * Follows the deployed versions until they are proven, and stores each change of their verdicts. It
 * measures with its own monotonic clock, so a new leader only proves a version later.
 */
export class VerdictController implements Controller {
  readonly #options: Options;
  readonly #attempts: Attempts;
  /** The deployed versions that are not proven, by project, at one version of the view. */
  #unproven = { version: -1, groups: new Map<string, UnitGroup[]>() };
  /** Since when each of those has been stable, by project and `versionId`. */
  #stableSinceMs = new Map<string, Map<string, number>>();
  #last = { leadership: -1, version: "", atMs: -Infinity, dueMs: Infinity };

  constructor(options: Options) {
    this.#options = options;
    this.#attempts = new Attempts("update the verdicts of", options.log, options.now);
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, now } = this.#options;
    const last = this.#last;
    if (leadership !== last.leadership) this.#stableSinceMs.clear();

    const hasUnproven = this.#unproven.groups.size > 0;
    const reports = hasUnproven ? view.versionOf("state", "deployment") : 0;
    const version = `${this.#unitsVersion()} ${reports}`;
    const hasChanged = leadership !== last.leadership || version !== last.version;
    const dueMs = hasChanged ? last.atMs + PASS_MS : last.dueMs;
    if (dueMs === Infinity) return undefined;
    if (now() < dueMs) return dueMs - now();

    const unproven = this.#findUnproven();
    for (const project of this.#stableSinceMs.keys()) {
      if (!unproven.has(project)) this.#stableSinceMs.delete(project);
    }
    const removed = [...view.records.verdicts.keys()].filter((name) =>
      view.isAbsent("project", name),
    );
    const waitMs = await this.#attempts.each([...unproven.keys(), ...removed], (project) => {
      const groups = unproven.get(project);
      return groups ? this.#judge(project, groups, leadership) : this.#delete(project, leadership);
    });
    this.#last = { leadership, version, atMs: now(), dueMs: now() + (waitMs ?? Infinity) };
    return waitMs;
  }

  #unitsVersion(): number {
    const { view } = this.#options;
    return view.versionOf("unit", "desired", "rollout", "project", "owner", "verdicts");
  }

  #findUnproven(): Map<string, UnitGroup[]> {
    const { view } = this.#options;
    const version = this.#unitsVersion();
    if (version === this.#unproven.version) return this.#unproven.groups;

    const groups = new Map<string, UnitGroup[]>();
    for (const project of view.records.project.keys()) {
      if (view.isUnreadable("verdicts", project)) continue;
      const verdicts = storedVerdicts(project, view);
      const runnable = runnableGroups(deployedGroups(project, this.#options));
      const unproven = runnable.filter((group) => !verdicts.get(versionId(group))?.isProven);
      if (unproven.length > 0) groups.set(project, unproven);
    }
    this.#unproven = { version, groups };
    return groups;
  }

  /** Stores a project's verdicts if they change. Returns the time until a version may be proven. */
  async #judge(
    project: string,
    groups: readonly UnitGroup[],
    leadership: number,
  ): Promise<number | undefined> {
    const { view, revisions, now } = this.#options;
    const evidence = this.#observe(project, groups);
    if (this.#isDeploying(project)) return undefined;

    const stored = storedVerdicts(project, view);
    const isNews = [...evidence].some(([id, found]) => {
      const known = stored.get(id);
      return known === undefined || withEvidence(known, found) !== known;
    });
    if (isNews) {
      const write = await revisions.reconciliation(project, evidence);
      if (write.success.length > 0) await commit(this.#options, leadership, write);
    }

    const stableSinceMs = this.#stableSinceMs.get(project)?.values() ?? [];
    const leftMs = [...stableSinceMs].map((sinceMs) => sinceMs + PROOF_MS - now());
    return leftMs.length > 0 ? Math.max(PASS_MS, Math.min(...leftMs)) : undefined;
  }

  /** Returns the evidence on each version by its ID, and notes since when it has been stable. */
  #observe(project: string, groups: readonly UnitGroup[]): Map<string, Evidence> {
    const { view, reader, now } = this.#options;
    const units = reader.units(project);
    const before = this.#stableSinceMs.get(project);
    const stableSinceMs = new Map<string, number>();
    const evidence = new Map<string, Evidence>();

    for (const group of groups) {
      const id = versionId(group);
      const readiness = readinessOfVersion(group, units, view);
      const sinceMs = before?.get(id) ?? now();
      const isProven = readiness === "stable" && now() - sinceMs >= PROOF_MS;
      if (readiness === "stable") stableSinceMs.set(id, sinceMs);
      evidence.set(id, isProven ? "proven" : readiness);
    }
    this.#stableSinceMs.set(project, stableSinceMs);
    return evidence;
  }

  /** Programs fail while a deployment replaces their database. Its outcome has its own verdicts. */
  #isDeploying(project: string): boolean {
    const { record } = this.#options.deployments.list(project).at(-1) ?? {};
    return record?.tasks !== undefined && isActiveDeployment(record);
  }

  /** Deletes the record of a project that was removed without it. */
  async #delete(project: string, leadership: number): Promise<undefined> {
    const { view, keys } = this.#options;
    const owner = view.lookup("project", project);
    if (owner.type !== "absent") return;
    const success = [deleteOp(keys.of("verdicts", project))];
    await commit(this.#options, leadership, { compare: [owner.unchanged], success });
  }
}
