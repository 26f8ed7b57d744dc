import type { RequestOp } from "@flotilla/kv";
import { commit } from "../../engine/commit.js";
import { NodeError } from "../../errors.js";
import { encodeRecord } from "../../state/records.js";
import { readOrRefuse } from "../../state/view/unreadable.js";
import { deleteOp, isThere, putOp, unchanged } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import type { FollowRecord } from "./records.js";
import { withDuePause } from "./state.js";
import type { Vault } from "./vault.js";

type Cluster = Pick<FeatureContext, "store" | "keys" | "view">;

/** A project's next record, and the writes of its confidential values. */
export interface FollowChange {
  readonly record: FollowRecord;
  readonly also?: readonly RequestOp[];
}

/** How often a change is tried if others overtake it. */
const ATTEMPTS = 10;

/** Reads and writes the records of followed projects. */
export class Follows {
  readonly #cluster: Cluster;
  readonly #vault: Vault;

  constructor(cluster: Cluster, vault: Vault) {
    this.#cluster = cluster;
    this.#vault = vault;
  }

  /** Returns a project's record with any pause that is due. Throws NodeError if it is unreadable. */
  find(project: string): FollowRecord | undefined {
    const { view } = this.#cluster;
    const stored = readOrRefuse(view, "gitFollow", project);
    return stored && withDuePause(view, project, stored);
  }

  /** Stores what `change` derives from the present record, and returns it. A leader passes its term as a fence. */
  async update(
    project: string,
    change: (present: FollowRecord | undefined) => FollowChange | Promise<FollowChange>,
    leadership?: number,
  ): Promise<FollowRecord> {
    const { store, keys, view } = this.#cluster;
    const key = keys.of("gitFollow", project);
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const modRevision = view.records.gitFollow.get(project)?.modRevision ?? 0;
      const { record, also = [] } = await change(this.find(project));
      const write = {
        compare: [unchanged(key, modRevision), isThere(keys.of("project", project))],
        success: [putOp(key, encodeRecord("gitFollow", record)), ...also],
      };
      const { succeeded, revision } = await (leadership === undefined
        ? store.txn(write)
        : commit(this.#cluster, leadership, write));
      await view.reaches(revision);
      if (succeeded) return record;
    }
    throw new NodeError(
      "project-conflict",
      `project ${project} is being changed by another client`,
      {
        hint: "try again",
      },
    );
  }

  /** Deletes a project's record and its confidential values, if it has any. */
  async remove(project: string): Promise<void> {
    const { store, keys, view } = this.#cluster;
    if (view.lookup("gitFollow", project).type === "absent") return;
    const success = [
      deleteOp(keys.of("gitFollow", project)),
      this.#vault.deleteOp(project, "credentials"),
      this.#vault.deleteOp(project, "files"),
    ];
    await view.reaches((await store.txn({ compare: [], success })).revision);
  }
}

/** Throws the error for a project that has no record. */
export function refuseUnknown(project: string): never {
  throw new NodeError("not-found", `project ${project} follows no repository`, {
    hint: `flotilla git follow ${project} URL`,
  });
}
