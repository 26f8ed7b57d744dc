import { existsSync } from "node:fs";
import type { ClusterInfo } from "@flotilla/client";
import type { KeyValueClient } from "@flotilla/kv/client";
import type { Context } from "../command-context.js";

/**
 * Connects to the cluster's store, avoiding the members at the URLs in `without`. The client is
 * imported lazily, because most commands need no gRPC and start faster without it.
 */
export async function openStore(
  { api, files }: Context,
  without: readonly string[] = [],
): Promise<KeyValueClient> {
  const { connect } = await import("@flotilla/kv/client");
  const { store } = await api.cluster();
  const endpoints = clientUrlsOf(store);
  for (const url of without) endpoints.delete(url);
  // On the unix socket, a caller without a certificate uses the machine's, unless it is on another host.
  const own = store.tlsFiles && existsSync(store.tlsFiles.keyFile) ? store.tlsFiles : undefined;
  const tls = files.certFile === undefined ? { ...own, ...files } : files;
  return connect({ endpoints: [...endpoints], tls });
}

type StoreAddresses = Pick<ClusterInfo["store"], "endpoints" | "members">;

/** Calls one member of the store after another until a call succeeds. Throws the first error if none does. */
export async function fromAnyMember<T>(
  store: StoreAddresses,
  call: (url: string) => Promise<T>,
): Promise<T> {
  let first: unknown;
  for (const url of clientUrlsOf(store)) {
    try {
      return await call(url);
    } catch (error) {
      if (!(error instanceof Error) || error.name !== "KvError") throw error;
      first ??= error;
    }
  }
  throw first;
}

function clientUrlsOf({ endpoints, members }: StoreAddresses): Set<string> {
  return new Set([...endpoints, ...members.flatMap(({ clientUrls }) => clientUrls)]);
}
