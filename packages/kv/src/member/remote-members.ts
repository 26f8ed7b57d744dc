import { Buffer } from "node:buffer";
import type { IncomingMessage } from "node:http";
import { messageOf } from "@flotilla/internal";
import type { StoreMemberInfo } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { CLUSTER_ID } from "@flotilla/kv-client/internal";
import type { TlsOptions } from "@flotilla/raft/node";
import {
  HASH_PATH,
  MEMBERS_PATH,
  parseMembers,
  type RemoteHash,
} from "../server/peer-port/peer-routes.js";
import { type HttpTls, sendHttpRequest } from "../tls/http-request.js";

/** Timeout for one member's response, the same as in etcd. */
const ANSWER_MS = 5_000;
/** Hashing millions of keys is slow. */
const HASH_MS = 300_000;
/** Maximum response length in characters. */
const ANSWER_LENGTH_MAX = 1024 * 1024;

/** A cluster as reported by one of its members. */
export interface RemoteCluster {
  readonly clusterId: bigint;
  readonly members: readonly StoreMemberInfo[];
}

/**
 * Fetches the member list from a peer URL (`GET /members`). The list may be stale unless
 * `linearizable` is set, which requires a leader. Rejects with KvError `unavailable`, naming the
 * URL.
 */
export async function fetchRemoteMembers(
  peerUrl: string,
  tls: TlsOptions | null,
  options: { readonly linearizable?: boolean; readonly timeoutMs?: number } = {},
): Promise<RemoteCluster> {
  const { linearizable = false, timeoutMs = ANSWER_MS } = options;
  try {
    const path = linearizable ? `${MEMBERS_PATH}?linearizable=true` : MEMBERS_PATH;
    const response = await sendHttpRequest(peerUrl, path, { tls: pemOf(tls), timeoutMs });
    const text = await bodyOf(response);
    const id = response.headers[CLUSTER_ID];
    if (response.statusCode !== 200 || typeof id !== "string" || !/^[0-9a-f]+$/.test(id)) {
      throw new Error(
        `unexpected HTTP status ${response.statusCode}; the URL may not be a member's peer URL`,
      );
    }
    return { clusterId: BigInt(`0x${id}`), members: parseMembers(text) };
  } catch (cause) {
    const why = messageOf(cause);
    throw new KvError("unavailable", `cannot fetch the member list from ${peerUrl}: ${why}`, {
      cause,
    });
  }
}

/** Fetches a member's HashKV at a revision. Rejects if the member cannot compute it. */
export async function fetchRemoteHash(
  peerUrl: string,
  revision: number,
  tls: TlsOptions | null,
): Promise<RemoteHash> {
  const path = `${HASH_PATH}?revision=${revision}`;
  const response = await sendHttpRequest(peerUrl, path, { tls: pemOf(tls), timeoutMs: HASH_MS });
  const text = await bodyOf(response);
  if (response.statusCode !== 200) throw new KvError("unavailable", `${peerUrl}: ${text}`);
  return JSON.parse(text) as RemoteHash;
}

export function pemOf(tls: TlsOptions | null): HttpTls {
  if (tls === null) return {};
  return {
    ca: Buffer.from(tls.ca),
    cert: Buffer.from(tls.cert),
    key: Buffer.from(tls.key),
    ...(tls.anyHost ? { checkServerIdentity: () => undefined } : {}),
  };
}

export async function bodyOf(response: IncomingMessage): Promise<string> {
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) {
    text += String(chunk);
    if (text.length > ANSWER_LENGTH_MAX) throw new Error("the response is too large");
  }
  return text;
}
