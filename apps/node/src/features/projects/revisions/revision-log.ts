import { isDeepStrictEqual } from "node:util";
import type { CheckpointInfo, ProjectRevision } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import { RECORD_BYTES_MAX } from "@flotilla/internal";
import type { RequestOp } from "@flotilla/kv";
import * as v from "valibot";
import { NodeError } from "../../../errors.js";
import { fields } from "../../../state/kinds/kind.js";
import { encodeRecord, textOf } from "../../../state/records.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import { readOrRefuse } from "../../../state/view/unreadable.js";
import type { GuardedWrite } from "../../../state/writes/guarded-writes.js";
import { deleteOp, noneUnder, putOp, unchanged } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { deployedSpec } from "../declaration/read.js";
import { ProjectSpecSchema } from "../declaration/records.js";
import { type ProjectChange, type ProjectWriter, unknownProject } from "../project-writer.js";
import type { ProjectRecord } from "../records.js";
import { resourcesOf } from "../resources.js";
import { sourcesPrefix } from "../sources/records.js";
import { withImported } from "../verdicts/import.js";
import type { Verdicts } from "../verdicts/records.js";
import { lastGoodRelease, releasesOf } from "../verdicts/releases.js";
import { storedVerdicts, verdictsWrite } from "../verdicts/store.js";
import {
  afterDeployment,
  type DeploymentEvidence,
  type Evidence,
  PENDING,
  withEvidence,
  withNewVersions,
} from "../verdicts/transitions.js";
import { badServices, unconfirmedServices } from "../verdicts/versions.js";
import {
  changedServices,
  deployedGroups,
  describeServices,
  type StateSource,
  type UnitGroup,
  UnitGroupSchema,
  unchangedGroups,
} from "./deployed-state.js";
import type { Revision } from "./records.js";

/** A revision with its result. Only {@link RevisionLog.known} gives it the present verdicts. */
export interface StoredRevision extends Revision, ProjectRevision {}

/** A project's stored revisions, oldest first. */
export interface RevisionListing {
  readonly readable: StoredRevision[];
  /** The numbers of the others. Each may need any of the project's files, and may have worked. */
  readonly unreadable: number[];
}

/** The facts about a revision that do not follow from the units. */
type Origin = Pick<
  ProjectRevision,
  "author" | "cause" | "restores" | "at" | "outcome" | "withData" | "refusals"
>;

/** The end of a deployment. */
export interface Conclusion {
  /** Its record. It has a `revision` if it has announced one. */
  readonly deployment: {
    readonly author: string;
    readonly revision?: number;
    readonly restores?: number;
  };
  /** The facts that its revision gets. */
  readonly result: Pick<Origin, "outcome" | "withData" | "refusals">;
  /** It may have changed the settings or the source of the newest revision. */
  readonly deploysFiles?: boolean;
  readonly evidence?: DeploymentEvidence;
}

/** A change of a project's revisions and verdicts. */
interface HistoryChange extends ProjectChange {
  readonly record: ProjectRecord;
  readonly also: readonly RequestOp[];
  readonly compare: GuardedWrite["compare"];
  /** The deployed state is too large to become a revision. */
  readonly isTooLarge: boolean;
}

/** Returns the checkpoints of a project, by revision. */
export type CheckpointSource = (project: string) => ReadonlyMap<number, CheckpointInfo>;

/** Returns the reason if the checkpoint of a revision cannot be restored now. */
export type RestoreCheck = (project: string, revision: number) => Promise<string | undefined>;

/** The parts of the daemon that {@link RevisionLog} uses. */
export interface RevisionLogOptions extends StateSource, Pick<FeatureContext, "store" | "keys"> {
  readonly writer: ProjectWriter;
  readonly checkpoints?: readonly CheckpointSource[];
  readonly restoreChecks?: readonly RestoreCheck[];
}

const NO_EVIDENCE: DeploymentEvidence = { stable: [], released: [] };
const REVISIONS_MAX = 10;

const StoredSchema: v.GenericSchema<StoredRevision> = fields({
  revision: v.number(),
  at: v.number(),
  author: v.exactOptional(v.string()),
  cause: v.string(),
  restores: v.exactOptional(v.number()),
  outcome: v.exactOptional(v.picklist(["failed", "cancelled"])),
  unconfirmed: v.exactOptional(v.array(v.string())),
  withData: v.exactOptional(v.boolean()),
  services: v.array(fields({ service: v.string() })),
  changed: v.array(v.string()),
  groups: v.array(UnitGroupSchema),
  volumes: v.array(v.string()),
  spec: v.exactOptional(ProjectSpecSchema),
});

/** The revisions of projects. They are under the private prefix, so no machine's view holds them. */
export class RevisionLog {
  readonly #options: RevisionLogOptions;

  constructor(options: RevisionLogOptions) {
    this.#options = options;
  }

  /**
   * Returns the stored revisions, oldest first, from the number `first` on. An unreadable one is left
   * out, so a deletion must ask {@link RevisionLog.read}.
   */
  async stored(project: string, first = 0): Promise<StoredRevision[]> {
    return (await this.read(project, first)).readable;
  }

  /** Like `stored`, with the numbers of the revisions that are damaged or from a newer release. */
  async read(project: string, first = 0): Promise<RevisionListing> {
    const prefix = this.#key(project);
    const { key, rangeEnd = key } = noneUnder(prefix);
    const { kvs } = await this.#options.store.range(this.#key(project, first), { rangeEnd });
    const listing: RevisionListing = { readable: [], unreadable: [] };
    for (const stored of kvs) {
      try {
        listing.readable.push(v.parse(StoredSchema, JSON.parse(textOf(stored.value))));
      } catch {
        listing.unreadable.push(Number(textOf(stored.key).slice(prefix.length)));
      }
    }
    return listing;
  }

  /**
   * Returns the stored revisions, followed by the deployed state if it is not among them yet. Each
   * has the present verdicts on its services.
   */
  async known(project: string): Promise<StoredRevision[]> {
    const stored = await this.stored(project);
    const record = this.#options.ownership.project(project);
    if (record === undefined) throw unknownProject(project);
    const next = this.#next(project, record, stored, originOf(record));
    const all = next ? [...stored, next] : this.#restated(project, stored);
    const verdicts = this.#verdicts(project, stored);
    return all.map((revision) => withVerdicts(revision, verdicts));
  }

  /** Returns the newest revision, also while the project is down. */
  async deployed(project: string): Promise<StoredRevision | undefined> {
    return (await this.known(project)).at(-1);
  }

  /** Returns the revision with this number, if it is kept and readable. */
  async get(project: string, number: number): Promise<StoredRevision | undefined> {
    return (await this.known(project)).find(({ revision }) => revision === number);
  }

  /** Like `known`, without the unit files. Unless `isBrief`, it checks each checkpoint. */
  async list(project: string, isBrief = false): Promise<ProjectRevision[]> {
    const all = await this.known(project);
    const checkpoints = this.#checkpointsOf(project);
    const { restoreChecks = [] } = this.#options;
    const checked = [...checkpoints].map(async ([revision, checkpoint]) => {
      for (const check of isBrief ? [] : restoreChecks) {
        const problem = await check(project, revision);
        if (problem !== undefined) checkpoints.set(revision, { ...checkpoint, problem });
      }
    });
    await Promise.all(checked);
    return all.map(({ groups: _groups, volumes: _volumes, spec: _spec, ...revision }) => {
      const checkpoint = checkpoints.get(revision.revision);
      return checkpoint ? { ...revision, checkpoint } : revision;
    });
  }

  /** Records the state that a deployment starts from and its `stable` versions, and notes the author. */
  begin(
    project: string,
    author: string,
    restores?: number,
    stable: readonly UnitGroup[] = [],
  ): Promise<void> {
    return this.#options.writer.update(project, async (known) => {
      const origin = originOf(known, "cancelled");
      const evidence = { stable, released: [] };
      const { record, ...change } = await this.#save(project, known, origin, evidence);
      const isDown = deployedGroups(project, this.#options).length === 0;
      const deployment = {
        author,
        at: Date.now(),
        ...(isDown && { isDown }),
        ...(restores && { restores }),
      };
      return { ...change, record: { ...record, deployment } };
    });
  }

  /** Records the state that a client has deployed unit by unit, unless the newest revision has it. */
  async end(project: string, author: string): Promise<void> {
    let isTooLarge = false;
    await this.#options.writer.update(project, async (known) => {
      const origin = originOf({ deployment: { author, at: Date.now() } });
      const change = await this.#save(project, known, origin);
      isTooLarge = change.isTooLarge;
      return change;
    });
    if (isTooLarge) throw new NodeError("bad-request", describeTooLarge(project));
  }

  /** Records the state that a deployment has left which was announced, and will never end. */
  catchUp(project: string): Promise<void> {
    return this.#options.writer.update(project, (known) =>
      this.#save(project, known, originOf(known, "cancelled")),
    );
  }

  /**
   * Returns the write that records a deployment's revision and verdicts, for the transaction of its
   * outcome. `problem` says why it lacks the revision.
   */
  async conclusion(
    project: string,
    { deployment, result, deploysFiles = false, evidence = NO_EVIDENCE }: Conclusion,
  ): Promise<GuardedWrite & { readonly problem?: string }> {
    const { view, keys } = this.#options;
    const known = readOrRefuse(view, "project", project);
    if (known === undefined) throw unknownProject(project);

    const origin = { ...originOf({ deployment: { ...deployment, at: Date.now() } }), ...result };
    const change = deployment.revision
      ? await this.#save(project, known.value, origin, evidence)
      : await this.#amend(project, known.value, deploysFiles, evidence);

    const key = keys.of("project", project);
    const compare = [unchanged(key, known.modRevision), ...change.compare];
    const success = [...change.also];
    if (change.record !== known.value) {
      success.push(putOp(key, encodeRecord("project", change.record)));
    }
    if (change.isTooLarge) return { compare, success, problem: describeTooLarge(project) };
    return { compare, success };
  }

  /** Returns the write that applies evidence on deployed versions, by their IDs, to the verdicts. */
  async judgement(project: string, evidence: ReadonlyMap<string, Evidence>): Promise<GuardedWrite> {
    const owner = this.#options.view.lookup("project", project);
    const stored = await this.stored(project);
    const verdicts = new Map(this.#verdicts(project, stored));
    for (const [id, found] of evidence) {
      verdicts.set(id, withEvidence(verdicts.get(id) ?? PENDING, found));
    }
    const { compare, success } = this.#verdictsWrite(project, verdicts, stored);
    return { compare: [owner.unchanged, ...compare], success };
  }

  #verdicts(project: string, stored: readonly StoredRevision[]): Verdicts {
    return withImported(storedVerdicts(project, this.#options.view), stored);
  }

  /** Only the deployed versions and those of `revisions` keep their verdicts. */
  #verdictsWrite(
    project: string,
    verdicts: Verdicts,
    revisions: readonly StoredRevision[],
  ): GuardedWrite {
    const earlier = revisions.toReversed().flatMap(({ groups }) => groups);
    const kept = [...deployedGroups(project, this.#options), ...earlier];
    return verdictsWrite(project, verdicts, kept, this.#options);
  }

  #checkpointsOf(project: string): Map<number, CheckpointInfo> {
    const { checkpoints = [] } = this.#options;
    return new Map(checkpoints.flatMap((source) => [...source(project)]));
  }

  /** Returns the change that adds a revision and drops the oldest. One that is too large is skipped. */
  #append(
    project: string,
    known: ProjectRecord,
    { readable: stored, unreadable }: RevisionListing,
    added: StoredRevision,
    verdicts: Verdicts,
  ): HistoryChange {
    const { keys } = this.#options;
    const { deployment: _, ...rest } = known;
    const value = encode({ ...added, unconfirmed: unconfirmedServices(added.groups, verdicts) });
    if (Buffer.byteLength(value) > RECORD_BYTES_MAX) {
      const { compare, success } = this.#verdictsWrite(project, verdicts, stored);
      return { record: rest, compare, also: success, isTooLarge: true };
    }

    const first = added.revision - REVISIONS_MAX + 1;
    const checkpoints = this.#checkpointsOf(project);
    // No number of failed deployments may push out a revision that a rollback returns to.
    const judged = [...stored, added].map((revision) => withVerdicts(revision, verdicts));
    const lastGood = lastGoodRelease(judged);
    const needed = [lastGood?.revision, releasesOf(judged).at(-1)?.revision];
    const isKept = (revision: number): boolean =>
      revision >= first || checkpoints.has(revision) || needed.includes(revision);
    const kept = [...stored, added].filter(({ revision }) => isKept(revision));
    // An unreadable revision may be that state, unless a later one has worked.
    const keptUnreadable = unreadable.filter(
      (revision) => isKept(revision) || revision > (lastGood?.revision ?? 0),
    );
    const keptNumbers = [...kept.map(({ revision }) => revision), ...keptUnreadable];
    // Each range ends before a revision that is kept.
    const ends = [...keptNumbers.filter((one) => one < first).sort((a, b) => a - b), first];
    const ranges = ends
      .map((end, index) => [(ends[index - 1] ?? -1) + 1, end] as const)
      .filter(([from, to]) => from < to);
    const { compare, success } = this.#verdictsWrite(project, verdicts, kept);
    const also = [
      ...success,
      putOp(this.#key(project, added.revision), value),
      ...ranges.map(([from, to]) => deleteRange(this.#key(project, from), this.#key(project, to))),
      ...this.#retain(project, kept, keptUnreadable.length > 0),
      deleteOp(lastFilesKey(keys, project)),
    ];
    return { record: { ...rest, revision: added.revision }, compare, also, isTooLarge: false };
  }

  /**
   * Returns the write that records the needs of the kept revisions. Those of an unreadable revision are
   * known only from the present record, so that loses nothing while one is kept.
   */
  #retain(project: string, kept: readonly StoredRevision[], keepsUnreadable: boolean): RequestOp[] {
    const { keys, view } = this.#options;
    const retained = retainedBy(kept);
    const before = view.lookup("retained", project);
    if (keepsUnreadable && before.type === "unreadable") return [];
    if (keepsUnreadable && before.type === "present") {
      const { units, references } = before.record.value;
      retained.units = [...new Set([...retained.units, ...units])];
      retained.references = [...new Set([...retained.references, ...references])];
    }
    return [putOp(keys.of("retained", project), encodeRecord("retained", retained))];
  }

  /** Builds the revision that follows the stored ones. */
  #build(
    known: ProjectRecord,
    stored: readonly StoredRevision[],
    groups: readonly UnitGroup[],
    origin: Origin,
  ): StoredRevision {
    const before = known.deployment?.isDown ? [] : (stored.at(-1)?.groups ?? []);
    const volumes = groups
      .flatMap(({ name, content }) => parseUnit(name, content).model ?? [])
      .flatMap(resourcesOf)
      .filter(({ kind, name }) => kind === "volume" && this.#options.view.records.volume.has(name));
    return {
      revision: (known.revision ?? 0) + 1,
      ...origin,
      services: describeServices(groups),
      changed: changedServices(before, groups),
      groups,
      volumes: [...new Set(volumes.map(({ name }) => name))],
    };
  }

  /** Returns the operations that delete all revisions of a project, with their sources and verdicts. */
  deletions(project: string): RequestOp[] {
    return [
      deletePrefix(this.#key(project)),
      deletePrefix(sourcesPrefix(this.#options.keys, project)),
      deleteOp(this.#options.keys.of("retained", project)),
      deleteOp(this.#options.keys.of("verdicts", project)),
      deleteOp(lastFilesKey(this.#options.keys, project)),
    ];
  }

  /** Returns the change that records the deployed state, and ends the announced deployment. */
  async #save(
    project: string,
    known: ProjectRecord,
    origin: Origin,
    evidence: DeploymentEvidence = NO_EVIDENCE,
  ): Promise<HistoryChange> {
    const listing = await this.read(project);
    const stored = listing.readable;
    const next = this.#next(project, known, stored, origin);
    if (next === undefined) {
      const { deployment, ...rest } = known;
      return this.#amend(project, deployment ? rest : known, true, evidence);
    }

    const hasFailed = origin.outcome !== undefined;
    const before = withNewVersions(this.#verdicts(project, stored), next.groups, hasFailed);
    return this.#append(project, known, listing, next, afterDeployment(before, evidence));
  }

  /** Returns the change of the verdicts and of the newest revision, for a change that adds none. */
  async #amend(
    project: string,
    record: ProjectRecord,
    restates: boolean,
    evidence: DeploymentEvidence,
  ): Promise<HistoryChange> {
    const stored = await this.stored(project);
    const verdicts = afterDeployment(this.#verdicts(project, stored), evidence);
    const { compare, success } = this.#verdictsWrite(project, verdicts, stored);
    const also = [...success];

    const isDeployed = restates && !this.#next(project, record, stored, originOf(record));
    const last = isDeployed ? this.#restated(project, stored).at(-1) : undefined;
    const amended = last && withLateSuccess(last, evidence.released);
    if (amended !== undefined && amended !== stored.at(-1)) {
      also.push(putOp(this.#key(project, amended.revision), encode(amended)));
    }
    return { record, compare, also, isTooLarge: false };
  }

  /** Settings can change while the units stay the same. They then belong to the newest revision. */
  #restated(project: string, stored: readonly StoredRevision[]): readonly StoredRevision[] {
    const last = stored.at(-1);
    const spec = deployedSpec(project, this.#options);
    const differs = last && spec.services.length > 0 && !isDeepStrictEqual(last.spec, spec);
    return differs ? stored.with(-1, { ...last, spec }) : stored;
  }

  #next(
    project: string,
    known: ProjectRecord,
    stored: readonly StoredRevision[],
    origin: Origin,
  ): StoredRevision | undefined {
    const groups = deployedGroups(project, this.#options);
    const before = known.deployment?.isDown ? [] : (stored.at(-1)?.groups ?? []);
    // A checkpoint ends its revision. The same units with later data are another one.
    const hasEnded = this.#checkpointsOf(project).has(known.revision ?? 0);
    const isSame = !hasEnded && changedServices(before, groups).length === 0;
    if (groups.length === 0 || isSame) return undefined;
    const spec = deployedSpec(project, this.#options);
    return { ...this.#build(known, stored, groups, origin), spec };
  }

  #key(project: string, revision?: number): string {
    const number = revision?.toString().padStart(10, "0") ?? "";
    return `${this.#options.keys.privatePrefix}project-revisions/${project}/${number}`;
  }
}

/** Gives a revision the present verdicts on its services. */
function withVerdicts(stored: StoredRevision, verdicts: Verdicts): StoredRevision {
  const { unconfirmed: _, ...revision } = stored;
  const unconfirmed = unconfirmedServices(revision.groups, verdicts);
  const bad = badServices(revision.groups, verdicts);
  return {
    ...revision,
    ...(unconfirmed.length > 0 && { unconfirmed }),
    ...(bad.length > 0 && { bad }),
  };
}

/** Removes the outcome of a failed revision if a successful deployment has repeated its changes. */
function withLateSuccess(last: StoredRevision, released: readonly UnitGroup[]): StoredRevision {
  const { outcome, ...successful } = last;
  if (outcome === undefined || released.length === 0) return last;
  const changed = last.groups.filter(({ service }) => last.changed.includes(service));
  return unchangedGroups(changed, released).length === changed.length ? successful : last;
}

function describeTooLarge(project: string): string {
  return `the unit files of project ${project} exceed 1 MiB in all`;
}

/** A revision that would be too large with its declaration is stored without it. */
function encode(revision: StoredRevision): string {
  const value = JSON.stringify(revision);
  if (Buffer.byteLength(value) <= RECORD_BYTES_MAX) return value;
  const { spec: _, ...rest } = revision;
  return JSON.stringify(rest);
}

function originOf(
  { deployment }: Pick<ProjectRecord, "deployment">,
  outcome?: Origin["outcome"],
): Origin {
  if (deployment === undefined) return { cause: "found", at: Date.now() };
  const { author, at, restores } = deployment;
  const common = { author, at, ...(outcome && { outcome }) };
  return restores ? { cause: "rollback", ...common, restores } : { cause: "up", ...common };
}

function deletePrefix(prefix: string): RequestOp {
  const { key, rangeEnd = key } = noneUnder(prefix);
  return { type: "delete", request: { key, rangeEnd } };
}

function deleteRange(from: string, to: string): RequestOp {
  return { type: "delete", request: { key: Buffer.from(from), rangeEnd: Buffer.from(to) } };
}

/** Returns the key of the record that keeps the last revision's files while a project is down. */
export function lastFilesKey(keys: FeatureContext["keys"], project: string): string {
  return keys.of("retained", `${project}/last`);
}

/** Returns the units of revisions, and the images, secrets and config files that they need. */
export function retainedBy(revisions: readonly StoredRevision[]): {
  units: string[];
  references: string[];
} {
  const groups = revisions.flatMap((revision) => revision.groups);
  const references = groups
    .flatMap(({ content }) => Object.entries(splitPins(content).pins))
    .flatMap(([key, version]) => {
      if (key.startsWith("image:")) return `image:${version}`;
      return /^(secret|config):/.test(key) ? key : [];
    });
  return {
    units: [...new Set(groups.map(({ name }) => name))],
    references: [...new Set(references)],
  };
}
