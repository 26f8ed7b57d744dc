import type { IncomingMessage } from "node:http";
import { KvError } from "@flotilla/kv-client";
import { CLUSTER_ID } from "@flotilla/kv-client/internal";
import type { Backend } from "../backend.js";
import type { Services } from "../services/services.js";

/** Followed by a lease ID. GET returns its TTL. */
export const LEASE_PATH = "/leases/";
/** Followed by lease IDs with commas. POST renews all, and returns their TTLs. */
export const RENEW_PATH = "/leases/renew/";
/** Followed by a learner's ID. POST promotes it. */
export const PROMOTE_PATH = "/members/promote/";

const WITH_ID = /^(\/leases\/|\/members\/promote\/)(-?\d{1,20})$/;
const WITH_IDS = /^(\/leases\/renew\/)(-?\d{1,20}(?:,-?\d{1,20})*)$/;

/**
 * Serves requests that other members have authorized and forwarded to the leader: lease renewals,
 * TTL queries and learner promotions. Resolves to a JSON value, or returns null for other requests.
 * Rejects with KvError `not-leader` on a follower, and with `wrong-cluster` unless the cluster ID
 * header matches. That header also keeps out requests from web pages.
 */
export function answerMember(
  request: IncomingMessage,
  path: string,
  backend: Backend,
  { lease, cluster }: Services,
): Promise<unknown> | null {
  const [, place, id] = WITH_ID.exec(path) ?? WITH_IDS.exec(path) ?? [];
  if (place === undefined || id === undefined) return null;
  if (request.headers[CLUSTER_ID] !== backend.clusterId.toString(16)) {
    return Promise.reject(new KvError("wrong-cluster", "the request is for another cluster"));
  }
  const options = { forwarded: true };
  if (place === LEASE_PATH) {
    if (request.method !== "GET") return null;
    return lease
      .timeToLive(BigInt(id), false, options)
      .then(({ ttl, grantedTtl }) => ({ ttl, grantedTtl }));
  }
  if (request.method !== "POST") return null;
  if (place === RENEW_PATH) {
    const renewals = id.split(",").map((each) => lease.keepAlive(BigInt(each), options));
    return Promise.all(renewals.map(ttlOrZero));
  }
  return cluster.promote(BigInt(id), options).then(() => null);
}

/** In a batch, a lease that does not exist has the TTL 0, so that it fails no other. */
async function ttlOrZero(renewal: Promise<number>): Promise<number> {
  try {
    return await renewal;
  } catch (error) {
    if (KvError.is(error) && error.code === "lease-not-found") return 0;
    throw error;
  }
}
