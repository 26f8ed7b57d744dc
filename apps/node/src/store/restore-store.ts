import { existsSync } from "node:fs";
import { messageOf } from "@flotilla/internal";
import { restoreSnapshot } from "@flotilla/kv";
import { type DataDirectory, openDataDirectory } from "../config/data-directory.js";
import type { Config } from "../config/options.js";
import { NodeError } from "../errors.js";
import { firstMembers } from "./first-members.js";

/**
 * A restore raises the revision by this much, so that returning machines and watching clients do
 * not mistake new revisions for ones that they saw after the snapshot was taken.
 */
export const BUMP_REVISION = 1_000_000_000;

/**
 * Restores this machine's store from a snapshot, for a start with the same settings. Run it on
 * every initial member with the same file. Returns the store's directory. An existing store is
 * never changed. `check` may refuse the snapshot before anything is written.
 *
 * @throws NodeError `data-directory-in-use`, `wrong-cluster`, `bad-option`, `failed`
 */
export async function restoreStore(
  config: Config,
  from: string,
  check?: (directory: DataDirectory) => Promise<void>,
): Promise<string> {
  if (config.store !== "embedded" || config.join.length > 0) {
    throw new NodeError(
      "bad-option",
      "--restore: only restores an embedded store, as a new cluster",
      {
        hint: "leave out --join; restore an external --store with etcd's own tools",
      },
    );
  }
  if (config.discovery !== "") {
    throw new NodeError("bad-option", "--restore: cannot be combined with --discovery", {
      hint: "list all members in --initial-cluster instead, now and for later starts",
    });
  }
  const members = firstMembers(config);
  using data = openDataDirectory(config["data-dir"], config["cluster-id"]);
  if (existsSync(data.store)) {
    throw new NodeError(
      "failed",
      `--restore: ${data.store} already exists and will not be overwritten`,
      {
        hint:
          "stop flotillad on every member and move that directory away, then restore on each " +
          "of them",
      },
    );
  }
  await check?.(data);
  try {
    await restoreSnapshot({
      from,
      directory: data.store,
      ...members,
      bumpRevision: BUMP_REVISION,
    });
  } catch (error) {
    throw new NodeError("failed", `--restore: ${messageOf(error)}`, {
      hint: "nothing was restored. Give a file from `flotilla kv save` or `etcdctl snapshot save`",
      cause: error,
    });
  }
  data.keepCluster();
  return data.store;
}

/** Tells whether the store was restored between two revisions. The earlier may be newer than the backup. */
export function isRestoredBetween(earlier: number, now: number): boolean {
  return now < earlier || now - earlier >= BUMP_REVISION / 2;
}
