import { messageOf } from "@flotilla/internal";
import { KvError } from "@flotilla/kv";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import { registryKeys } from "../../state/keys.js";
import { textOf } from "../../state/records.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import { connectExternal } from "../../store/external-store.js";
import type { SetupCommand } from "../arguments.js";

/** Options that configure the embedded store's member. */
const OF_EMBEDDED = ["listen-peer", "listen-client", "advertise-client", "enable-v2"];

/** Throws `bad-option` for options of `flotillad init` that do not apply to the chosen store. */
export function checkStoreOptions(
  command: Extract<SetupCommand, { type: "init" }>,
  given: Readonly<Record<string, string>>,
  config: Config,
): void {
  if (config.store === "embedded") return;
  if ((command.restore ?? command.restoreFrom) !== undefined) {
    const option = command.restoreFrom ? "--restore-from" : "--restore";
    throw new NodeError("bad-option", `${option} cannot be used with an external --store`, {
      hint: "restore etcd with etcdutl snapshot restore, or leave out --store to restore into the embedded store",
    });
  }
  const option = OF_EMBEDDED.find((name) => given[name] !== undefined);
  if (option === undefined) return;
  throw new NodeError("bad-option", `--${option} cannot be used with an external --store`, {
    hint: "leave it out: the machines run no store members",
  });
}

/** Throws unless the etcd answers and lets this machine write, and its prefix holds no cluster. */
export async function checkUnusedStore(config: Config): Promise<void> {
  const owner = await readOwner(config);
  if (owner === undefined) return;
  const message = `${config["key-prefix"]} in ${config.store} already holds cluster "${owner}"`;
  throw new NodeError("wrong-cluster", message, {
    hint: "to add this machine to it, run flotillad join TOKEN; for a new cluster, give another --key-prefix",
  });
}

/** Throws unless the etcd answers and lets this machine write, and holds its cluster. */
export async function checkClusterStore(
  config: Config,
  { mayBeEmpty = false } = {},
): Promise<void> {
  const owner = await readOwner(config);
  if (owner === config["cluster-id"] || (owner === undefined && mayBeEmpty)) return;
  const message = `${config["key-prefix"]} in ${config.store} does not hold cluster "${config["cluster-id"]}"`;
  throw new NodeError("wrong-cluster", message, {
    hint: "give --store the endpoints of the etcd that the managers use",
  });
}

async function readOwner(config: Config): Promise<string | undefined> {
  const keys = registryKeys(config["key-prefix"]);
  try {
    await using client = connectExternal(config);
    const owner = await client.get(keys.cluster);
    // The condition never holds, but etcd checks the permission for the write.
    const probe = keys.machine("0");
    await client.txn({ compare: [unchanged(probe, 1)], success: [putOp(probe, "")] });
    return owner === null ? undefined : textOf(owner.value);
  } catch (cause) {
    const message = `cannot use the etcd at ${config.store}: ${messageOf(cause)}`;
    throw new NodeError("store-unavailable", message, { hint: hintFor(cause, config), cause });
  }
}

function hintFor(error: unknown, config: Config): string {
  const code = KvError.is(error) ? error.code : "";
  if (code === "permission-denied") {
    return `grant the etcd user readwrite on the prefixes ${config["key-prefix"].slice(0, -1)} and /skydns/`;
  }
  if (/auth|user/i.test(`${code} ${messageOf(error)}`.replace("authority", ""))) {
    return "give the --store-username and --store-password of an etcd user";
  }
  return config.store.startsWith("etcds:")
    ? "check that this machine reaches etcd, and its --store-ca-file, --store-cert-file and --store-key-file"
    : "check that this machine reaches etcd; if etcd uses TLS, write --store etcds://…";
}
