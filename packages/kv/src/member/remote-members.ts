import { Buffer } from "node:buffer";
import type { IncomingMessage } from "node:http";
import type { TlsOptions } from "@flotilla/raft/node";
import { KvError } from "../api/errors.js";
import { CLUSTER_ID } from "../api/metadata.js";
import type { StoreMemberInfo } from "../api/types.js";
import {
  HASH_PATH,
  MEMBERS_PATH,
  parseMembers,
  type RemoteHash,
} from "../server/peer-port/peer-routes.js";
import { type HttpTls, httpAsk } from "../tls/http-ask.js";

/** How long one member may take to answer, milliseconds; etcd's own bound. */
const ANSWER_MS = 5_000;
/** A hash over millions of keys takes its time. */
const HASH_MS = 300_000;
/** Characters of an answer at most. */
const ANSWER_LENGTH_MAX = 1024 * 1024;

/** A cluster as one of its members tells of it. */
export interface RemoteCluster {
  readonly clusterId: bigint;
  readonly members: readonly StoreMemberInfo[];
}

/**
 * Asks a running member at its peer URL (`GET /members`) who belongs to its cluster: as far as it knows, or, if
 * `linearizable`, as of now, which takes a leader. Rejects with KvError `unavailable` naming the URL.
 */
export async function fetchRemoteMembers(
  peerUrl: string,
  tls: TlsOptions | null,
  options: { readonly linearizable?: boolean; readonly timeoutMs?: number } = {},
): Promise<RemoteCluster> {
  const { linearizable = false, timeoutMs = ANSWER_MS } = options;
  try {
    const path = linearizable ? `${MEMBERS_PATH}?linearizable=true` : MEMBERS_PATH;
    const response = await httpAsk(peerUrl, path, { tls: pemOf(tls), timeoutMs });
    const text = await bodyOf(response);
    const id = response.headers[CLUSTER_ID];
    if (response.statusCode !== 200 || typeof id !== "string" || !/^[0-9a-f]+$/.test(id)) {
      throw new Error(
        `unexpected HTTP status ${response.statusCode}; the URL may not be a member's peer URL`,
      );
    }
    return { clusterId: BigInt(`0x${id}`), members: parseMembers(text) };
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new KvError("unavailable", `cannot fetch the member list from ${peerUrl}: ${why}`, {
      cause,
    });
  }
}

/** A member's HashKV of a revision. Rejects where it cannot tell. */
export async function fetchRemoteHash(
  peerUrl: string,
  revision: number,
  tls: TlsOptions | null,
): Promise<RemoteHash> {
  const path = `${HASH_PATH}?revision=${revision}`;
  const response = await httpAsk(peerUrl, path, { tls: pemOf(tls), timeoutMs: HASH_MS });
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
