import { Connection } from "@flotilla/client/internal";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import type { ApiTls } from "../../config/api-access.js";
import { limited } from "../../limited.js";
import type { RegistryKeys } from "../../state/keys.js";
import { type Members, managersOf } from "../../state/membership/member-table.js";
import { knownMembers } from "../../state/membership/member-view.js";
import { decodeRecord, textOf } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { expectMachine } from "../auth/managers.js";
import { FeedClient, type FeedManager } from "./feed-client.js";

/** The parts of a worker that its feed needs. */
export interface WorkerFeedOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly machineId: string;
  readonly ttlMs: () => number;
  readonly view: () => ClusterView | undefined;
  readonly tls: () => ApiTls | undefined;
  readonly log: Logger;
}

const STORE_MS = 5_000;

/** Returns the feed of a worker that has joined a cluster. Workers spread over the managers at random. */
export function workerFeed(options: WorkerFeedOptions): FeedClient {
  const { store, keys, machineId, ttlMs, log } = options;

  async function storedMembers(signal: AbortSignal): Promise<Members> {
    const prefix = keys.of("member", "");
    const { kvs } = await store.range(prefix, { prefix: true, signal: limited(signal, STORE_MS) });
    return new Map(
      kvs.flatMap(({ key, value }) => {
        const member = decodeRecord("member", value);
        return member ? [[textOf(key).slice(prefix.length), member] as const] : [];
      }),
    );
  }

  async function managers(signal: AbortSignal): Promise<FeedManager[]> {
    const view = options.view();
    const members = view ? knownMembers(view) : await storedMembers(signal);
    const tls = options.tls();
    return managersOf(members)
      .map(([id, { api }]) => ({
        id,
        api,
        rank: Math.random() - Number(view?.machines.has(id) ?? 0),
      }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ id, api }) => ({
        id,
        open(request) {
          const verifyingTls = { ...tls, checkServerIdentity: expectMachine(id) };
          return new Connection({ endpoints: [api], tls: verifyingTls }).open(request);
        },
      }));
  }

  return new FeedClient({
    keys,
    machineId,
    ttlMs,
    log,
    managers,
    probeStore: (signal) => store.get(keys.cluster, { signal: limited(signal, STORE_MS) }),
  });
}
