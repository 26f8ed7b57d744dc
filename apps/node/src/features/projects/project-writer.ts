import type { PostDeployment, PostProjectGrants } from "@flotilla/client";
import type { Compare, RequestOp } from "@flotilla/kv";
import { commit } from "../../engine/commit.js";
import { NodeError } from "../../errors.js";
import { encodeRecord } from "../../state/records.js";
import { readOrRefuse } from "../../state/view/unreadable.js";
import { type GuardedWrite, nested, transactions } from "../../state/writes/guarded-writes.js";
import { deleteOp, isThere, putOp, unchanged } from "../../state/writes/registry.js";
import { REQUEST_BYTES } from "../../store/node-store.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import type { FeatureContext } from "../feature.js";
import {
  type AdoptionSource,
  type Assignment,
  foldersOf,
  generatedFor,
  usageByResource,
} from "./adoption.js";
import { checkDefinitions } from "./conflicts.js";
import { withIdentities } from "./grant-identity.js";
import { coversHost, readHost, withGrants } from "./grants.js";
import { newProject, type ProjectRecord } from "./records.js";
import { listedResources, resourceId } from "./resources.js";

/** The parts of the daemon that {@link ProjectWriter} uses. */
export interface ProjectWriterOptions
  extends AdoptionSource,
    Pick<FeatureContext, "store" | "keys"> {}

/** A project's next record, or none to delete it, and the writes that belong to the change. */
export interface ProjectChange {
  readonly record: ProjectRecord | undefined;
  readonly also?: readonly RequestOp[];
  /** The conditions of those writes. */
  readonly compare?: readonly Compare[];
}

/** How often a change is tried if other changes overtake it. */
const ATTEMPTS = 10;
/** The external resources that a project's record remembers. */
const EXTERNAL_MAX = 1_000;

/** The error for a project that does not exist. */
export function unknownProject(name: string): NodeError {
  return new NodeError("not-found", `project ${name} does not exist`, {
    hint: "flotilla project ls lists the projects, and an admin can add one with flotilla project create",
  });
}

/** Writes the records of projects and of their resources' owners. */
export class ProjectWriter {
  readonly #options: ProjectWriterOptions;

  constructor(options: ProjectWriterOptions) {
    this.#options = options;
  }

  /** Creates those projects that do not exist. One is a folder's if that is deployed, or among `newFolders`. */
  create(
    names: readonly string[],
    leadership?: number,
    newFolders: readonly string[] = [],
  ): Promise<void> {
    const { keys, view } = this.#options;
    const missing = names.filter((name) => !view.records.project.has(name));
    const folders = missing.length > 0 ? [...foldersOf(this.#options), ...newFolders] : [];
    const writes = missing.map((name) => {
      // Only a project that the controller finds running may adopt what already has its name.
      const earlier = leadership === undefined ? generatedFor(view, name).map(resourceId) : [];
      const fresh = {
        ...newProject(Date.now()),
        ...(folders.includes(name) && { isFolder: true }),
      };
      const record = encodeRecord("project", withExternal(fresh, earlier, []));
      const key = keys.of("project", name);
      return { compare: [unchanged(key, 0)], success: [putOp(key, record)] };
    });
    return this.commit(writes, leadership);
  }

  /** Changes a project in one transaction. `change` is called again after a concurrent change. */
  async update(
    name: string,
    change: (known: ProjectRecord) => ProjectChange | Promise<ProjectChange>,
  ): Promise<void> {
    const { store, keys, view } = this.#options;
    const key = keys.of("project", name);
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const known = readOrRefuse(view, "project", name);
      if (known === undefined) throw unknownProject(name);
      const { record, also = [], compare: conditions = [] } = await change(known.value);
      if (record === known.value && also.length === 0) return;
      const own = record ? putOp(key, encodeRecord("project", record)) : deleteOp(key);
      const compare = [unchanged(key, known.modRevision), ...conditions];
      const { succeeded, revision } = await store.txn({ compare, success: [own, ...also] });
      await view.reaches(revision);
      if (succeeded) return;
    }
    throw new NodeError("project-conflict", `project ${name} is being changed by another client`, {
      hint: "try again",
    });
  }

  /** Changes grants and limits. Revoking a host name also ends the project's ownership of it. */
  async changeGrants(name: string, change: PostProjectGrants): Promise<void> {
    const revoked = (change.revoke?.hosts ?? []).flatMap((text) => readHost(text) ?? []);
    const { view } = this.#options;
    let lost: string[] = [];
    await this.update(name, (stored) => {
      const known = withIdentities(view, stored);
      const owned = this.owned(name).flatMap((id) => /^host\/(.*)/.exec(id)?.[1] ?? []);
      // An adopted host name has no grant.
      const hosts = change.revoke?.hosts?.filter((text) => {
        const host = readHost(text) ?? "";
        return known.grants.hosts.includes(host) || !owned.includes(host);
      });
      const revoke = { ...change.revoke, ...(hosts && { hosts }) };
      const record = withGrants(name, known, { ...change, revoke });
      const isIn = (grants: readonly string[], host: string): boolean =>
        grants.some((grant) => coversHost(grant, host));
      lost = owned
        .filter((host) => isIn(revoked, host) && !isIn(record.grants.hosts, host))
        .map((host) => `host/${host}`);
      return { record: withIdentities(view, withExternal(record, lost, [])) };
    });
    await this.release(lost);
  }

  /** Drops the grants of resources that are gone, and ties the others to their resources. */
  followGrants(leadership: number): Promise<void> {
    const { keys, view } = this.#options;
    const writes = [...view.records.project].flatMap(([name, { value, modRevision }]) => {
      const [key, record] = [keys.of("project", name), withIdentities(view, value)];
      if (record === value) return [];
      const success = [putOp(key, encodeRecord("project", record))];
      return { compare: [unchanged(key, modRevision)], success };
    });
    return this.commit(writes, leadership);
  }

  /**
   * Gives a project the resources that an unlimited caller's Compose file defines, unless a unit outside
   * the project uses them or another project has them. It gives up those that are external. Throws as
   * {@link checkDefinitions} does, before anything changes.
   */
  async declare(project: string, { defines, external }: PostDeployment): Promise<void> {
    const { ownership } = this.#options;
    checkDefinitions(this.#options, project, defines);
    await this.create([project]);
    const usage = usageByResource(this.#options);
    const foreign = listedResources(external).map(resourceId);
    const taken = listedResources(defines).flatMap((resource): Assignment | [] => {
      const { kind, name } = resource;
      const exists = ownership.exists(kind, name);
      const users = [...(usage.get(resourceId(resource))?.users ?? [])];
      const isShared = users.some((user) => user !== project) || (kind === "unit" && exists);
      const isOwned = exists && ownership.ownerOf(kind, name) !== undefined;
      if (isShared || isOwned || ownership.mayUse(project, kind, name)) return [];
      return { ...resource, project, isNew: !exists };
    });
    await this.update(project, (known) => ({
      record: withExternal(known, foreign, listedResources(defines).map(resourceId)),
    }));
    await this.release(this.owned(project).filter((id) => foreign.includes(id)));
    await this.assign(taken);
    // Another project may have taken a name meanwhile.
    checkDefinitions(this.#options, project, defines);
  }

  /** Writes owner records, in place of those that the view has. */
  async assign(assignments: readonly Assignment[], leadership?: number): Promise<void> {
    const { keys } = this.#options;
    const byId = new Map(assignments.map((one) => [resourceId(one), one]));
    // A record's creation marks the start of its owner's tenure, so it is never overwritten.
    await this.release([...byId.keys()], leadership);
    const writes = [...byId].map(([id, { project, isNew }]) => {
      const record = encodeRecord("owner", { project, ...(isNew && { since: Date.now() }) });
      return {
        compare: [unchanged(keys.of("owner", id), 0), isThere(keys.of("project", project))],
        success: [putOp(keys.of("owner", id), record)],
      };
    });
    await this.commit(writes, leadership);
  }

  /** Deletes the owner records that the view has for these resources. */
  release(ids: readonly string[], leadership?: number): Promise<void> {
    const { keys, view } = this.#options;
    const writes = ids.flatMap((id) => {
      const known = view.records.owner.get(id);
      const key = keys.of("owner", id);
      return known
        ? { compare: [unchanged(key, known.modRevision)], success: [deleteOp(key)] }
        : [];
    });
    return this.commit(writes, leadership);
  }

  /** Returns a project's resources as `KIND/NAME`, sorted. */
  owned(project: string): string[] {
    const owners = [...this.#options.view.records.owner];
    return owners.flatMap(([id, { value }]) => (value.project === project ? id : [])).sort();
  }

  /** Applies each write whose conditions hold, in as few transactions as possible. A controller passes its `leadership`. */
  async commit(writes: readonly GuardedWrite[], leadership?: number): Promise<void> {
    const { store, view } = this.#options;
    for (const part of transactions(writes, REQUEST_BYTES / 4, txnOpsMax(store))) {
      const write = { compare: [], success: nested(part) };
      if (leadership === undefined) await view.reaches((await store.txn(write)).revision);
      else await commit(this.#options, leadership, write);
    }
  }
}

/** Returns the same record if its list stays as it is. */
function withExternal(
  record: ProjectRecord,
  added: readonly string[],
  removed: readonly string[],
): ProjectRecord {
  const before = record.external ?? [];
  const all = new Set([...before.filter((id) => !removed.includes(id)), ...added]);
  const external = [...all].slice(-EXTERNAL_MAX);
  return external.join() === before.join() ? record : { ...record, external };
}
