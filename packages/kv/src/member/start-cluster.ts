import { createServer, type Server } from "node:net";
import { KvError } from "@flotilla/kv-client";
import { startMember } from "./start-member.js";
import type { MemberOptions, StoreMember } from "./types.js";

/** Another process may take a port between finding it free and binding it. */
const TRIES = 3;

/** Several members in one process. `stop` (or `await using`) releases all resources. */
export interface StoreCluster extends AsyncDisposable {
  readonly members: readonly StoreMember[];
  /** The client URLs of all members. */
  readonly clientUrls: readonly string[];
  stop(): Promise<void>;
}

/** Options shared by all members of a {@link startCluster}. */
export type ClusterOptions = Omit<
  MemberOptions,
  | "name"
  | "storage"
  | "listenPeerUrls"
  | "advertisePeerUrls"
  | "listenClientUrls"
  | "advertiseClientUrls"
  | "initialCluster"
  | "initialClusterState"
  | "joinEndpoints"
  | "forceNewCluster"
>;

/**
 * Starts `size` in-memory members (`m1`, …) in this process, on free loopback ports, for testing
 * failures. Resolves once a leader is elected.
 *
 * @example
 * ```ts
 * await using cluster = await startCluster(3);
 * await using kv = connect({ endpoints: cluster.clientUrls });
 * await cluster.members[0]?.stop();
 * await kv.put("still", "there");
 * ```
 */
export async function startCluster(
  size: number,
  options: ClusterOptions = {},
): Promise<StoreCluster> {
  for (let tries = 1; ; tries++) {
    try {
      return clusterOf(await startMembers(size, options));
    } catch (error) {
      const isTaken = KvError.is(error) && error.code === "unavailable";
      if (!isTaken || tries === TRIES) throw error;
    }
  }
}

function clusterOf(members: readonly StoreMember[]): StoreCluster {
  const stop = async (): Promise<void> => {
    await Promise.all(members.map((member) => member.stop()));
  };
  return {
    members,
    clientUrls: members.flatMap(({ clientUrls }) => clientUrls),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

async function startMembers(
  size: number,
  options: ClusterOptions,
): Promise<readonly StoreMember[]> {
  const scheme = options.peerTls === undefined ? "http" : "https";
  const urls = (await freePorts(size)).map((port) => `${scheme}://127.0.0.1:${port}`);
  const named = urls.map((url, i) => [`m${i + 1}`, [url]] as const);
  const initialCluster = Object.fromEntries(named);
  const starts = await Promise.allSettled(
    named.map(([name, listenPeerUrls]) =>
      startMember({ ...options, name, listenPeerUrls, initialCluster }),
    ),
  );
  const members = starts.flatMap((start) => (start.status === "fulfilled" ? [start.value] : []));
  try {
    for (const start of starts) if (start.status === "rejected") throw start.reason;
    await Promise.all(members.map((member) => member.ready()));
    return members;
  } catch (error) {
    await Promise.all(members.map((member) => member.stop()));
    throw error;
  }
}

/** The ports are distinct, because all are bound at the same time. */
async function freePorts(count: number): Promise<readonly number[]> {
  const servers = await Promise.all(Array.from({ length: count }, listen));
  const ports = servers.map((server) => (server.address() as { readonly port: number }).port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

function listen(): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer().once("error", reject);
    server.listen(0, "127.0.0.1", () => resolve(server));
  });
}
