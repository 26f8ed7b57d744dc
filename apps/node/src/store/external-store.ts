import { connect } from "@flotilla/kv/client";
import type { Config } from "../config/options.js";
import { type NodeStore, REQUEST_BYTES } from "./node-store.js";

/** An existing etcd v3 cluster: `etcd://host:2379,host:2379`, with TLS `etcds://`. */
export function openExternalStore(config: Config): NodeStore {
  const [scheme, addresses = ""] = config.store.split("://");
  const secure = scheme === "etcds";
  const endpoints = addresses
    .split(",")
    .map((address) => `${secure ? "https" : "http"}://${address}`);
  const files = {
    caFile: config["store-ca-file"],
    certFile: config["store-cert-file"],
    keyFile: config["store-key-file"],
  };
  const tls = Object.fromEntries(Object.entries(files).filter(([, file]) => file !== ""));
  const username = config["store-username"];
  const client = connect({
    endpoints,
    timeoutMs: config["store-request-timeout"] * 1_000,
    ...(secure ? { tls } : {}),
    ...(username === "" ? {} : { auth: { username, password: config["store-password"] } }),
  });
  return {
    keyValue: client,
    members: client.cluster,
    requestBytes: REQUEST_BYTES,
    describe: () => ({ kind: "external", endpoints, members: [] }),
    follows: async () => undefined,
    whySilent: () => undefined,
    // A remote store cannot end this process: while it is away, the node waits for it.
    failed: new Promise<never>(() => undefined),
    close: async () => client.close(),
  };
}
