import { KvError } from "@flotilla/kv";
import type { KeyValueClient } from "@flotilla/kv/client";
import type { Controller } from "../../engine/engine.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** Compacts an external etcd to its newest `keep` revisions, whenever half as many have been added. */
export function compactionController(
  client: Pick<KeyValueClient, "compact">,
  view: Pick<ClusterView, "revision">,
  keep: number,
): Controller {
  let compacted = 0;
  return {
    async run() {
      const revision = view.revision - keep;
      // The revision goes back when the etcd is restored.
      if (revision < compacted) compacted = 0;
      if (revision - compacted < keep / 2) return undefined;
      await client.compact(revision).catch((error: unknown) => {
        if (!KvError.is(error) || error.code !== "compacted") throw error;
      });
      compacted = revision;
      return undefined;
    },
  };
}
