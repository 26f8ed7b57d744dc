import type { CheckpointInfo, ProjectRevision } from "@flotilla/client";
import { RECORD_BYTES_MAX } from "@flotilla/internal";
import type { RequestOp } from "@flotilla/kv";
import { NodeError } from "../../../errors.js";
import { readOrRefuse } from "../../../state/view/unreadable.js";
import type { GuardedWrite } from "../../../state/writes/guarded-writes.js";
import { deleteOp } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { storedDeclaration } from "../declaration/read.js";
import { type ProjectWriter, unknownProject } from "../project-writer.js";
import { sourcesPrefix } from "../sources/records.js";
import {
  afterDeployment,
  type DeploymentEvidence,
  type Evidence,
  PENDING,
  withEvidence,
} from "../verdicts/transitions.js";
import { withVerdicts } from "../verdicts/versions.js";
import { type RevisionRequest, withAccepted } from "./acceptance.js";
import { inEffect } from "./content.js";
import type { StateSource, UnitGroup } from "./deployed-state.js";
import type { History } from "./history.js";
import {
  type DeploymentProgress,
  type HistoryFacts,
  type HistoryReading,
  readHistory,
} from "./read-history.js";
import type { Ending, RevisionListing, StoredRevision } from "./records.js";
import { lastFilesKey } from "./retention.js";
import { deleteAllRevisions, deletePrefix, readRevisions } from "./revision-store.js";
import { historyWrite } from "./write-history.js";

/** Returns the checkpoints of a project, by revision. */
export type CheckpointSource = (project: string) => ReadonlyMap<number, CheckpointInfo>;

/** Returns the deployments of a project, oldest first. */
export type DeploymentSource = (project: string) => readonly DeploymentProgress[];

/** Returns the reason if the checkpoint of a revision cannot be restored now. */
export type RestoreCheck = (project: string, revision: number) => Promise<string | undefined>;

/** The parts of the daemon that {@link RevisionLog} uses. */
export interface RevisionLogOptions extends StateSource, Pick<FeatureContext, "store" | "keys"> {
  readonly writer: ProjectWriter;
  readonly checkpoints?: readonly CheckpointSource[];
  readonly deploymentSources?: readonly DeploymentSource[];
  readonly restoreChecks?: readonly RestoreCheck[];
}

/** The part of a deployment's acceptance that concerns the project's history. */
export interface Acceptance extends GuardedWrite {
  /** The number of the revision that it stores, if it stores one. */
  readonly revision: number | undefined;
}

const NO_EVIDENCE: DeploymentEvidence = { stable: [], released: [] };

/**
 * The revisions of projects, with their results, verdicts and declarations. It returns its writes to
 * the caller, who commits each in the transaction of the deployment that causes it.
 *
 * `stored` and `read` return the records as they were written. All other readers first bring them up to
 * date in memory. A revision is *in effect* unless its deployment has failed and left no change.
 */
export class RevisionLog {
  readonly #options: RevisionLogOptions;

  constructor(options: RevisionLogOptions) {
    this.#options = options;
  }

  /** Returns the stored revisions in effect, oldest first. A deletion must ask `read`, because some may be unreadable. */
  async stored(project: string): Promise<StoredRevision[]> {
    return (await this.read(project)).readable;
  }

  /** Like `stored`, with the numbers of the revisions that are damaged or from a newer release. */
  async read(project: string): Promise<RevisionListing> {
    const { asOf = Infinity } = storedDeclaration(project, this.#options)?.running ?? {};
    const { readable, unreadable } = await readRevisions(project, asOf, this.#options);
    return { readable: inEffect(readable), unreadable };
  }

  /** Returns all records of a project, with the progress of its active deployment. */
  async history(project: string): Promise<History> {
    return (await this.#read(project)).current;
  }

  /**
   * Returns all revisions with the present verdicts, oldest first. That of an active deployment has
   * no outcome, and the content that is deployed so far. Throws NodeError if there is no such project.
   */
  async all(project: string): Promise<StoredRevision[]> {
    if (this.#options.ownership.project(project) === undefined) throw unknownProject(project);
    const { revisions, verdicts } = await this.history(project);
    return revisions.map((revision) => withVerdicts(revision, verdicts));
  }

  /** Like `all`, with only the revisions in effect. Plans start from these. */
  async known(project: string): Promise<StoredRevision[]> {
    return inEffect(await this.all(project));
  }

  /** Returns the newest revision in effect, also while the project is down. */
  async deployed(project: string): Promise<StoredRevision | undefined> {
    return (await this.known(project)).at(-1);
  }

  /** Returns the revision with this number, if it is kept and readable. */
  async get(project: string, number: number): Promise<StoredRevision | undefined> {
    return (await this.all(project)).find(({ revision }) => revision === number);
  }

  /** Lists the revisions for clients. Unless `isBrief`, it checks each checkpoint. */
  async list(project: string, isBrief = false): Promise<ProjectRevision[]> {
    const all = await this.all(project);
    const checkpoints = isBrief
      ? this.#checkpointsOf(project)
      : await this.#checkedCheckpointsOf(project);
    return all.map((stored) => describeRevision(stored, checkpoints.get(stored.revision)));
  }

  /**
   * Returns the write that accepts a request. The project must have no other active deployment, and be
   * reconciled. `stable` are the deployed versions that work. Throws NodeError if an `up` declares too much.
   */
  async acceptance(
    project: string,
    request: RevisionRequest,
    stable: readonly UnitGroup[],
  ): Promise<Acceptance> {
    const reading = await this.#readToWrite(project);
    const verdicts = afterDeployment(reading.current.verdicts, { stable, released: [] });
    const next = withAccepted({ ...reading.current, verdicts }, request);
    if (request.origin.restores === undefined) refuseLargeDeclaration(reading.current, next);

    const newest = next.revisions.at(-1);
    const revision =
      newest?.requested.deployment === request.deployment ? newest.revision : undefined;
    return { ...(await historyWrite(reading, next, this.#options)), revision };
  }

  /** Returns the write that records a deployment's result, its verdicts and the services that it has left. */
  async conclusion(
    project: string,
    id: string,
    ending: Ending,
    evidence: DeploymentEvidence = NO_EVIDENCE,
  ): Promise<GuardedWrite> {
    const reading = await this.#readToWrite(project, { id, ending });
    const verdicts = afterDeployment(reading.current.verdicts, evidence);
    return historyWrite(reading, { ...reading.current, verdicts }, this.#options);
  }

  /**
   * Returns the write that records what has happened since the last conclusion, and this evidence on
   * deployed versions by their IDs. It is empty while a deployment runs, whose conclusion does that.
   */
  async reconciliation(
    project: string,
    evidence: ReadonlyMap<string, Evidence> = new Map(),
  ): Promise<GuardedWrite> {
    const reading = await this.#readToWrite(project);
    if (reading.isDeploying) return { compare: [], success: [] };
    const verdicts = new Map(reading.current.verdicts);
    for (const [id, found] of evidence) {
      verdicts.set(id, withEvidence(verdicts.get(id) ?? PENDING, found));
    }
    return historyWrite(reading, { ...reading.current, verdicts }, this.#options);
  }

  /** Returns the operations that delete all revisions of a project, with their sources and verdicts. */
  deletions(project: string): RequestOp[] {
    const { keys } = this.#options;
    return [
      ...deleteAllRevisions(keys, project),
      deletePrefix(sourcesPrefix(keys, project)),
      deleteOp(keys.of("retained", project)),
      deleteOp(keys.of("verdicts", project)),
      deleteOp(lastFilesKey(keys, project)),
    ];
  }

  #read(project: string, ends?: HistoryFacts["ends"]): Promise<HistoryReading> {
    const checkpoints = new Set(this.#checkpointsOf(project).keys());
    const { deploymentSources = [] } = this.#options;
    const progress = deploymentSources.flatMap((source) => source(project));
    return readHistory(project, { checkpoints, progress, ends }, this.#options);
  }

  #readToWrite(project: string, ends?: HistoryFacts["ends"]): Promise<HistoryReading> {
    const record = readOrRefuse(this.#options.view, "project", project);
    if (record === undefined) throw unknownProject(project);
    return this.#read(project, ends);
  }

  #checkpointsOf(project: string): Map<number, CheckpointInfo> {
    const { checkpoints = [] } = this.#options;
    return new Map(checkpoints.flatMap((source) => [...source(project)]));
  }

  /** Like `#checkpointsOf`, with the problem of each that cannot be restored now. */
  async #checkedCheckpointsOf(project: string): Promise<Map<number, CheckpointInfo>> {
    const { restoreChecks = [] } = this.#options;
    const checkpoints = this.#checkpointsOf(project);
    const checked = [...checkpoints].map(async ([revision, checkpoint]) => {
      for (const check of restoreChecks) {
        const problem = await check(project, revision);
        if (problem !== undefined) checkpoints.set(revision, { ...checkpoint, problem });
      }
    });
    await Promise.all(checked);
    return checkpoints;
  }
}

/** Returns a revision as clients see it: without definitions, and with the services that it has requested. */
function describeRevision(
  stored: StoredRevision,
  checkpoint: CheckpointInfo | undefined,
): ProjectRevision {
  const { groups: _groups, volumes: _volumes, spec: _spec, result, requested, ...shown } = stored;
  return {
    ...shown,
    services: requested.services,
    ...(result?.isVoid && { isVoid: true }),
    ...(checkpoint && { checkpoint }),
  };
}

/** Throws NodeError if a declaration would grow beyond the size of a record. */
function refuseLargeDeclaration(before: History, after: History): void {
  const sizeOf = ({ declaration }: History): number =>
    Buffer.byteLength(JSON.stringify(declaration));
  if (sizeOf(after) <= Math.max(RECORD_BYTES_MAX, sizeOf(before))) return;
  const message = `the services, data and routes of project ${after.project} would exceed 1 MiB`;
  throw new NodeError("bad-request", message, { hint: "split the project" });
}
