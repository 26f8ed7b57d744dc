import { join } from "node:path";
import { connect, type KeyValueClient } from "@flotilla/kv/client";
import type { Config } from "../config/options.js";
import { NodeError } from "../errors.js";
import { hasAdaptiveTtl } from "./lease-ttl.js";
import { MemberFollower } from "./member-follower.js";
import {
  describeMember,
  type NodeStore,
  type OpenStoreOptions,
  REQUEST_BYTES,
} from "./node-store.js";

const PING_TIMEOUT_MS_MIN = 2_000;
/**
 * Workers are many, so their handshakes would keep a slow store down. They can wait longer, because
 * their view depends on no watch, and their calls turn to other members anyway.
 */
const WORKER_PING_TIMEOUT_MS_MIN = 10_000;
/** The part of --store-request-timeout that a ping may take. */
const PING_SHARE = 0.4;

function endpointsOf({ store }: Config): string[] {
  const [scheme, addresses = ""] = store.split("://");
  return addresses
    .split(",")
    .map((address) => `${scheme === "etcds" ? "https" : "http"}://${address}`);
}

/** Returns a client with the TLS files and the user of the configuration. */
export function connectExternal(
  config: Config,
  endpoints: readonly string[] = endpointsOf(config),
  pingTimeoutMsMin: number = PING_TIMEOUT_MS_MIN,
): KeyValueClient {
  const files = {
    caFile: config["store-ca-file"],
    certFile: config["store-cert-file"],
    keyFile: config["store-key-file"],
  };
  const tls = Object.fromEntries(Object.entries(files).filter(([, file]) => file !== ""));
  const username = config["store-username"];
  const timeoutMs = config["store-request-timeout"] * 1_000;
  return connect({
    endpoints,
    timeoutMs,
    // A manager that loses its connection lists the store again, and so do all its workers.
    pingTimeoutMs: Math.max(pingTimeoutMsMin, timeoutMs * PING_SHARE),
    ...(config.store.startsWith("etcds:") ? { tls } : {}),
    ...(username === "" ? {} : { auth: { username, password: config["store-password"] } }),
  });
}

/** An existing etcd v3 cluster: `etcd://host:2379,host:2379`, with TLS `etcds://`. */
export function openExternalStore(
  options: Pick<OpenStoreOptions, "config" | "log" | "isWorker" | "ttlMs"> & {
    /** True by default, unless the machine is a worker. */
    readonly isForeign?: boolean;
    readonly directory: { readonly path: string };
  },
): NodeStore {
  const { config, directory, isWorker, log } = options;
  const isForeign = options.isForeign ?? !isWorker;
  let fail: (error: NodeError) => void = () => {};
  const failed = new Promise<never>((_, reject) => {
    fail = reject;
  });
  failed.catch(() => {});
  const pingMs =
    isWorker && hasAdaptiveTtl(config) ? WORKER_PING_TIMEOUT_MS_MIN : PING_TIMEOUT_MS_MIN;
  const follower = new MemberFollower({
    configured: endpointsOf(config),
    file: join(directory.path, "store-endpoints.json"),
    isWorker: !isForeign,
    ttlSeconds: config["machine-ttl"],
    presentTtlMs: options.ttlMs,
    connect: (urls) => connectExternal(config, urls, pingMs),
    onLockedOut: (cause) => {
      const hint =
        "to bring it back, move its data directory aside (it may hold volumes) and run flotillad join with a new token";
      fail(
        new NodeError("not-allowed", `the store refuses this machine: ${cause.message}`, {
          hint,
          cause,
        }),
      );
    },
    log,
  });
  const { client } = follower;
  return {
    keyValue: client,
    client,
    members: client.cluster,
    isWorker,
    isForeign,
    requestBytes: REQUEST_BYTES,
    describe: () => ({
      kind: "external",
      endpoints: client.endpoints,
      members: isForeign ? [] : follower.members.map(describeMember),
    }),
    follows: async () => undefined,
    whySilent: () => undefined,
    // While a remote store is away, the node waits for it. Only a lockout ends the process.
    failed,
    close: () => follower.close(),
  };
}
