import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { abortable } from "@flotilla/internal";
import type { LeaseId } from "@flotilla/kv-client";
import { KvError, type KvErrorCode } from "@flotilla/kv-client";
import { CLUSTER_ID, ResponseTimes, unlessAborted, untilAny } from "@flotilla/kv-client/internal";
import type { TlsOptions } from "@flotilla/raft/node";
import { isSecureUrl } from "../api/urls.js";
import type { LeaseTime } from "../lease/types.js";
import type { Backend } from "../server/backend.js";
import { attributesOf } from "../server/member-record.js";
import { LEASE_PATH, PROMOTE_PATH, RENEW_PATH } from "../server/peer-port/leader-routes.js";
import type { PromotionPort } from "../server/services/cluster-service.js";
import type { RequestOptions } from "../server/services/kv-service.js";
import type { LeaderPort } from "../server/services/lease-service.js";
import { Slots } from "../server/slots.js";
import { sendHttpRequest } from "../tls/http-request.js";
import { bodyOf, pemOf } from "./remote-members.js";
import { RenewalBatches } from "./renewal-batches.js";

/** Delay between attempts to reach the leader. */
const RETRY_MS = 100;
/** The time limit of the first attempt. It doubles for each further one that is sent. */
const ATTEMPT_MS = 1000;
/** A request that nobody waits for keeps its connection for this many times the member's request timeout. */
const CONNECTION_TIMEOUTS = 2;
/** The size of each of the two pools. The leader's peer port allows 128 connections in total. */
const CONNECTIONS = { keepAlive: true, maxSockets: 8 };

/** Connections to the leader. Requests beyond their number wait. */
class Pool {
  readonly plain = new HttpAgent(CONNECTIONS);
  readonly secure = new HttpsAgent(CONNECTIONS);
  /** An agent's own queue opens a connection even for a request that was aborted while it waited. */
  readonly slots = new Slots(CONNECTIONS.maxSockets);
}

interface LeaderRequest {
  readonly method: "GET" | "POST";
  readonly pool: "renewals" | "others";
  readonly attemptMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Forwards requests that only the leader can answer (lease TTLs, learner promotion) to its peer
 * URL, as etcd does. While there is no leader or it has just changed, retries for as long as a
 * write would wait.
 */
export class LeaderClient implements LeaderPort, PromotionPort {
  readonly #backend: Backend;
  readonly #tls: (() => TlsOptions) | null;
  /** Other requests must not take the open connection that a renewal needs. */
  readonly #pools = { renewals: new Pool(), others: new Pool() };
  readonly #renewals = new RenewalBatches((ids) => this.#renewAll(ids));
  /** A further attempt may cost a TLS handshake, so later requests allow for a slow leader. */
  readonly #times = new ResponseTimes();
  /** The peer URL that answered last. Another one may drop all packets. */
  #goodUrl = "";
  #closed = false;

  /** `tls` is called for each connection. It is null for plaintext. */
  constructor(backend: Backend, tls: (() => TlsOptions) | null) {
    this.#backend = backend;
    this.#tls = tls;
  }

  async keepAlive(id: LeaseId, signal?: AbortSignal): Promise<number> {
    if (signal?.aborted === true) throw cancelled();
    const ttl = await abortable(this.#renewals.renew(id), signal, cancelled);
    if (ttl === 0) throw new KvError("lease-not-found");
    return ttl;
  }

  async timeToLive(id: LeaseId, signal?: AbortSignal): Promise<LeaseTime> {
    const request = { method: "GET", pool: "others", attemptMs: ATTEMPT_MS, signal } as const;
    const time = (await this.#request(`${LEASE_PATH}${id}`, request)) as Omit<LeaseTime, "id">;
    return { id, ...time };
  }

  /** The caller must have checked that the member was a learner. */
  async promote(id: bigint, options?: RequestOptions): Promise<void> {
    const attemptMs = this.#backend.limits.requestTimeoutMs;
    try {
      await this.#request(`${PROMOTE_PATH}${id}`, {
        method: "POST",
        pool: "others",
        attemptMs,
        signal: options?.signal,
      });
    } catch (error) {
      // It is already a voter, so an earlier attempt succeeded and its response was lost.
      if (!KvError.is(error) || error.code !== "member-not-learner") throw error;
    }
  }

  close(): void {
    this.#closed = true;
    for (const { plain, secure } of Object.values(this.#pools)) {
      plain.destroy();
      secure.destroy();
    }
  }

  async #renewAll(ids: readonly LeaseId[]): Promise<number[]> {
    const request = { method: "POST", pool: "renewals", attemptMs: ATTEMPT_MS } as const;
    return (await this.#request(`${RENEW_PATH}${ids.join()}`, request)) as number[];
  }

  async #request(path: string, request: LeaderRequest): Promise<unknown> {
    const expiry = AbortSignal.timeout(Math.ceil(this.#backend.limits.requestTimeoutMs));
    const { slots } = this.#pools[request.pool];
    const answers: Promise<unknown>[] = [];
    let { attemptMs } = request;
    for (let attempt = 0; ; attempt++) {
      let last = new KvError("no-leader");
      try {
        if (this.#leaderUrl(attempt) !== undefined) {
          const release = await untilAny([expiry, request.signal], (end) => slots.take(end));
          const answer = this.#send(path, request, attempt).finally(release);
          // A late answer to an earlier attempt is as good, and needs no new connection.
          answers.push(answer);
          const first = Promise.race([answer, Promise.any(answers)]);
          const waiting = this.#wait(first, { ...request, attemptMs });
          attemptMs = Math.min(2 * attemptMs, this.#backend.limits.requestTimeoutMs);
          return await waiting;
        }
      } catch (thrown) {
        const isOwn = KvError.is(thrown) && thrown.code !== "cancelled";
        const error = isOwn ? thrown : new KvError("no-leader", undefined, { cause: thrown });
        if (error.code !== "no-leader" && error.code !== "not-leader") throw error;
        last = error;
      }
      if (request.signal?.aborted === true) throw cancelled();
      if (expiry.aborted || this.#closed) throw last;
      await sleep(RETRY_MS);
    }
  }

  /**
   * Waits for the answer to one attempt. Giving up leaves the request running: aborting it would cost a
   * TLS handshake just when the members are overloaded.
   */
  async #wait(answer: Promise<unknown>, { attemptMs, signal }: LeaderRequest): Promise<unknown> {
    const began = performance.now();
    const { requestTimeoutMs } = this.#backend.limits;
    const limitMs = Math.ceil(Math.min(this.#times.limitMs(attemptMs, began), requestTimeoutMs));
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), limitMs);
    try {
      return await untilAny([late.signal, signal], (end) => unlessAborted(answer, end));
    } finally {
      clearTimeout(timer);
      this.#times.note(Math.min(performance.now() - began, limitMs), performance.now());
    }
  }

  /** Sends one request to the current leader, and aborts it if the leader changes. */
  async #send(path: string, request: LeaderRequest, attempt: number): Promise<unknown> {
    const url = this.#leaderUrl(attempt);
    if (url === undefined || this.#closed) throw new KvError("no-leader");
    const ends = [this.#backend.leadership.leaderSignal];
    return await untilAny(ends, (signal) => this.#requestAt(url, path, request, signal));
  }

  async #requestAt(
    url: string,
    path: string,
    { method, pool }: LeaderRequest,
    signal: AbortSignal,
  ): Promise<unknown> {
    const response = await sendHttpRequest(url, path, {
      method,
      tls: pemOf(this.#tls?.() ?? null),
      timeoutMs: Math.ceil(CONNECTION_TIMEOUTS * this.#backend.limits.requestTimeoutMs),
      agent: this.#pools[pool][isSecureUrl(url) ? "secure" : "plain"],
      headers: { [CLUSTER_ID]: this.#backend.clusterId.toString(16) },
      signal,
    });
    this.#goodUrl = url;
    const { statusCode, headers } = response;
    const text = await bodyOf(response);
    if (statusCode === 200) return JSON.parse(text);
    if (headers["content-type"] !== "application/json" || text === "") {
      // 503 means that the member has just started and may no longer be the leader.
      const code = statusCode === 503 ? "no-leader" : "unavailable";
      throw new KvError(code, `the leader responded to ${path} with status ${statusCode}: ${text}`);
    }
    const { code, message } = JSON.parse(text) as { code: KvErrorCode; message: string };
    throw new KvError(code, message);
  }

  /** Returns one of the leader's peer URLs, rotating with each attempt. */
  #leaderUrl(attempt: number): string | undefined {
    const { leader } = this.#backend.leadership;
    const member = this.#backend.log.members().find(({ id }) => id === leader);
    const urls = member === undefined ? [] : attributesOf(member).peerUrls;
    const first = Math.max(0, urls.indexOf(this.#goodUrl));
    return urls[(first + attempt) % urls.length];
  }
}

function cancelled(): KvError {
  return new KvError("cancelled", "the call was aborted");
}
