import { isDeepStrictEqual } from "node:util";
import type { CheckpointInfo, ProjectRevision } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import type { RequestOp } from "@flotilla/kv";
import * as v from "valibot";
import { NodeError } from "../../../errors.js";
import { fields } from "../../../state/kinds/kind.js";
import { encodeRecord, textOf } from "../../../state/records.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import { deleteOp, isThere, noneUnder, putOp } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { deployedSpec } from "../declaration/read.js";
import { type ProjectSpec, ProjectSpecSchema } from "../declaration/records.js";
import { type ProjectChange, type ProjectWriter, unknownProject } from "../project-writer.js";
import type { ProjectRecord } from "../records.js";
import { resourcesOf } from "../resources.js";
import { sourcesPrefix } from "../sources/records.js";
import { runnableGroups, withConfirmations } from "./confirmation.js";
import {
  changedServices,
  deployedGroups,
  describeServices,
  type StateSource,
  type UnitGroup,
  UnitGroupSchema,
} from "./deployed-state.js";
import { lastGoodState } from "./last-good.js";

/** A revision with everything that a rollback needs. */
export interface StoredRevision extends ProjectRevision {
  readonly groups: readonly UnitGroup[];
  /** The named volumes that its units had. */
  readonly volumes: readonly string[];
  /** The declaration of its services. Absent in a very large revision, and in those of early releases. */
  readonly spec?: ProjectSpec;
}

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

/** Returns the checkpoints of a project, by revision. */
export type CheckpointSource = (project: string) => ReadonlyMap<number, CheckpointInfo>;

/** Returns those deployed services of a project that work now. */
export type WorkingServices = (project: string) => readonly UnitGroup[];

/** Returns the reason if the checkpoint of a revision cannot be restored now. */
export type RestoreCheck = (project: string, revision: number) => Promise<string | undefined>;

/** The parts of the daemon that {@link RevisionLog} uses. */
export interface RevisionLogOptions extends StateSource, Pick<FeatureContext, "store" | "keys"> {
  readonly writer: ProjectWriter;
  readonly checkpoints?: readonly CheckpointSource[];
  readonly restoreChecks?: readonly RestoreCheck[];
  readonly workingServices?: readonly WorkingServices[];
}

const REVISIONS_MAX = 10;
/** A revision is one value, and etcd's default --max-request-bytes is 1.5 MiB. */
const BYTES_MAX = 2 ** 20;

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

  /** Returns the stored revisions, followed by the deployed state if it is not among them yet. */
  async known(project: string): Promise<StoredRevision[]> {
    const stored = await this.stored(project);
    const record = this.#options.ownership.project(project);
    if (record === undefined) throw unknownProject(project);
    const next = this.#next(project, record, stored, originOf(record));
    return this.#confirmed(project, next ? [...stored, next] : this.#restated(project, stored));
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
    return all.map(
      ({ groups: _groups, volumes: _volumes, spec: _spec, unconfirmed = [], ...revision }) => {
        const checkpoint = checkpoints.get(revision.revision);
        return {
          ...revision,
          ...(unconfirmed.length > 0 && { unconfirmed }),
          ...(checkpoint && { checkpoint }),
        };
      },
    );
  }

  /** Records the state that a deployment starts from, and notes its author. */
  begin(project: string, author: string, restores?: number): Promise<void> {
    return this.#options.writer.update(project, async (known) => {
      const { record = known, also = [] } = await this.#save(project, known, originOf(known));
      const isDown = deployedGroups(project, this.#options).length === 0;
      const deployment = {
        author,
        at: Date.now(),
        ...(isDown && { isDown }),
        ...(restores && { restores }),
      };
      return { record: { ...record, deployment }, also };
    });
  }

  /** Records the deployed state, unless the newest revision has it. */
  async end(
    project: string,
    author: string,
    restores?: number,
    result: Pick<Origin, "outcome" | "withData" | "refusals"> = {},
  ): Promise<void> {
    const { writer } = this.#options;
    let isTooLarge = false;
    await writer.update(project, async (known) => {
      const deployment = { author, at: Date.now(), ...(restores && { restores }) };
      const change = await this.#save(project, known, { ...originOf({ deployment }), ...result });
      isTooLarge = change.also?.length === 0;
      return change;
    });
    if (!isTooLarge) return;
    throw new NodeError("bad-request", `the unit files of project ${project} exceed 1 MiB in all`);
  }

  /** Gives the newest revision the present settings and source, if it has the deployed units. */
  async restate(project: string): Promise<void> {
    const stored = await this.stored(project);
    const record = this.#options.ownership.project(project);
    const next = record && this.#next(project, record, stored, originOf(record));
    if (next === undefined) await this.#saveRestated(project, stored);
  }

  /** Records a state that an interrupted `up` or another command has left. */
  catchUp(project: string, outcome?: Origin["outcome"]): Promise<void> {
    return this.#options.writer.update(project, (known) =>
      this.#save(project, known, originOf(known, outcome)),
    );
  }

  /** Removes the mark of a failed or cancelled revision whose services have come up after all. */
  markSuccessful(project: string, { outcome: _, ...revision }: StoredRevision): Promise<void> {
    return this.#rewrite(project, revision);
  }

  /**
   * Records that the versions in `working`, and those that `workingServices` reports, were seen to work.
   * Returns the stored revisions.
   */
  async confirm(project: string, working: readonly UnitGroup[] = []): Promise<StoredRevision[]> {
    const before = await this.stored(project);
    const after = this.#confirmed(project, before, working);
    for (const revision of after) {
      if (!before.includes(revision)) await this.#rewrite(project, revision);
    }
    return after;
  }

  #confirmed(
    project: string,
    revisions: readonly StoredRevision[],
    working: readonly UnitGroup[] = [],
  ): StoredRevision[] {
    return withConfirmations(revisions, () => [
      ...working,
      ...(this.#options.workingServices ?? []).flatMap((list) => list(project)),
    ]);
  }

  async #rewrite(project: string, revision: StoredRevision): Promise<void> {
    const key = this.#key(project, revision.revision);
    const success = [putOp(key, encode(revision))];
    await this.#options.store.txn({ compare: [isThere(key)], success });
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
  ): ProjectChange & { readonly record: ProjectRecord } {
    const { keys } = this.#options;
    const { deployment: _, ...rest } = known;
    const value = encode(added);
    if (Buffer.byteLength(value) > BYTES_MAX) return { record: rest, also: [] };
    const first = added.revision - REVISIONS_MAX + 1;
    const checkpoints = this.#checkpointsOf(project);
    // No number of failed deployments may push out the state that a rollback returns to.
    const lastGood = lastGoodState(project, [...stored, added]);
    const needed = [lastGood?.revision, ...(lastGood?.amendments?.values() ?? [])];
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
    const also = [
      putOp(this.#key(project, added.revision), value),
      ...ranges.map(([from, to]) => deleteRange(this.#key(project, from), this.#key(project, to))),
      ...this.#retain(project, kept, keptUnreadable.length > 0),
      deleteOp(lastFilesKey(keys, project)),
    ];
    return { record: { ...rest, revision: added.revision }, also };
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
      unconfirmed: runnableGroups(groups).map(({ service }) => service),
      groups,
      volumes: [...new Set(volumes.map(({ name }) => name))],
    };
  }

  /** Returns the operations that delete all revisions of a project, and their sources. */
  deletions(project: string): RequestOp[] {
    return [
      deletePrefix(this.#key(project)),
      deletePrefix(sourcesPrefix(this.#options.keys, project)),
      deleteOp(this.#options.keys.of("retained", project)),
      deleteOp(lastFilesKey(this.#options.keys, project)),
    ];
  }

  async #save(project: string, known: ProjectRecord, origin: Origin): Promise<ProjectChange> {
    const stored = await this.confirm(project);
    const next = this.#next(project, known, stored, origin);
    if (next === undefined) {
      await this.#saveRestated(project, stored);
      const { deployment, ...rest } = known;
      return { record: deployment === undefined ? known : rest };
    }
    const { unreadable } = await this.read(project);
    return this.#append(project, known, { readable: stored, unreadable }, next);
  }

  async #saveRestated(project: string, stored: readonly StoredRevision[]): Promise<void> {
    const last = this.#restated(project, stored).at(-1);
    if (last !== stored.at(-1) && last !== undefined) await this.#rewrite(project, last);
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
    const built = { ...this.#build(known, stored, groups, origin), spec };
    return this.#confirmed(project, [...stored, built]).at(-1);
  }

  #key(project: string, revision?: number): string {
    const number = revision?.toString().padStart(10, "0") ?? "";
    return `${this.#options.keys.privatePrefix}project-revisions/${project}/${number}`;
  }
}

/** A revision that would be too large with its declaration is stored without it. */
function encode(revision: StoredRevision): string {
  const value = JSON.stringify(revision);
  if (Buffer.byteLength(value) <= BYTES_MAX) return value;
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
