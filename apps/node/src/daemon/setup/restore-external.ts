import { messageOf } from "@flotilla/internal";
import { openDataDirectory } from "../../config/data-directory.js";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import { nameOf, readExport, restoreExport } from "../../state/cluster-export.js";
import { refuseNewerRecord } from "../../state/data-version.js";
import { registryKeys } from "../../state/keys.js";
import { CURRENT_DATA } from "../../state/kinds/data-version.js";
import { decodeRecord } from "../../state/records.js";
import { connectExternal } from "../../store/external-store.js";
import { checkClusterStore } from "./external-store.js";

/** Puts a migration's backup back into an external etcd, and changes no other keys. Returns the store's URL. */
export async function restoreExternal(config: Config, from: string): Promise<string> {
  using _ = openDataDirectory(config["data-dir"], config["cluster-id"]);
  const keys = registryKeys(config["key-prefix"]);
  const saved = await readExport(from).catch((cause: unknown) => {
    const reason = cause instanceof SyntaxError ? "it is not complete JSON" : messageOf(cause);
    throw new NodeError("bad-option", `--restore: cannot read ${from}: ${reason}`, {
      hint: "this cluster runs on an external etcd: give a .json file from migration-backups/, or restore a snapshot with etcdutl snapshot restore",
      cause,
    });
  });
  if (saved.get(nameOf(keys.cluster))?.toString() !== config["cluster-id"]) {
    const message = `--restore: ${from} is not a backup of cluster ${config["cluster-id"]} under ${keys.prefix}`;
    throw new NodeError("wrong-cluster", message, { hint: "give a backup of this cluster" });
  }
  const version = saved.get(nameOf(keys.of("dataVersion", CURRENT_DATA)));
  refuseNewerRecord(version && decodeRecord("dataVersion", version));
  await checkClusterStore(config, { mayBeEmpty: true });

  await using client = connectExternal(config);
  const { count } = await client.range(keys.machine(""), { prefix: true, countOnly: true });
  if (count > 0) {
    throw new NodeError("failed", "--restore: machines of the cluster are still up", {
      hint: "stop flotillad on all machines, wait for their --machine-ttl, and repeat this command",
    });
  }
  await restoreExport(client, keys, saved).catch((cause: unknown) => {
    throw new NodeError("failed", `--restore: ${messageOf(cause)}`, {
      hint: "the restore is incomplete; repeat this command before you start flotillad",
      cause,
    });
  });
  return config.store;
}
