import { existsSync } from "node:fs";
import type { KeyValueClient } from "@flotilla/kv/client";
import type { Context } from "../context.js";

/**
 * A client of the store behind the cluster, which asks no member at the URLs `without`. Loaded when asked for: most
 * commands need no gRPC, and start faster without.
 */
export async function openStore(
  { api, files }: Context,
  without: readonly string[] = [],
): Promise<KeyValueClient> {
  const { connect } = await import("@flotilla/kv/client");
  const { store } = await api.cluster();
  const all = store.members.flatMap(({ clientUrls }) => clientUrls);
  const endpoints = new Set([...store.endpoints, ...all]);
  for (const url of without) endpoints.delete(url);
  // On the unix socket, a caller without a certificate uses the machine's, unless it is on another host.
  const own = store.tlsFiles && existsSync(store.tlsFiles.keyFile) ? store.tlsFiles : undefined;
  const tls = files.certFile === undefined ? { ...own, ...files } : files;
  return connect({ endpoints: [...endpoints], tls });
}
