import { Buffer } from "node:buffer";
import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import * as codec from "@flotilla/kv-client/internal";
import { rpcPb } from "@flotilla/kv-client/internal";
import { type Backend, toKvError } from "../backend.js";
import { requestUrl } from "../client-port/request-url.js";
import { HttpCall, readBody } from "../gateway/gateway.js";
import { readMessage } from "../rpc/messages.js";
import type { BidiMethod, RpcMethod, UnaryMethod } from "../rpc/rpc.js";
import { V2Error } from "./errors.js";
import { eventJson } from "./events.js";
import { type KeyRequest, parseKeyRequest } from "./request.js";
import { getNode, type Outcome, readPath, type TreeStore, writeNode } from "./tree.js";
import { watchNode } from "./watch.js";

export { NodeExpiry } from "./expiry.js";

const KEYS = "/v2/keys";
const MEMBERS = "/v2/members";
const LEADER = "/v2/members/leader";
const KEY_METHODS = ["HEAD", "GET", "PUT", "POST", "DELETE"];
/** Percent-encoding makes a form up to three times as long as its values. */
const FORM_FACTOR = 3;

/**
 * etcd's v2 keys API, and the member list that its clients fetch first. Every request goes through the
 * v3 methods in the caller's name, so users, roles, policies, limits and the audit log all apply.
 */
export class V2Api {
  readonly #backend: Backend;
  readonly #methods: ReadonlyMap<string, RpcMethod>;
  /** The last pending write of each path. Concurrent writes would only make each other retry. */
  readonly #writes = new Map<string, Promise<unknown>>();

  constructor(backend: Backend, methods: readonly RpcMethod[]) {
    this.#backend = backend;
    this.#methods = new Map(methods.map((method) => [method.path, method]));
  }

  /** Returns a listener that serves the v2 routes and passes other requests to `next`. */
  before(next: RequestListener): RequestListener {
    return (request, response) => {
      const url = requestUrl(request);
      const isKeys = `${url.pathname}/`.startsWith(`${KEYS}/`);
      if (!isKeys && url.pathname !== MEMBERS && url.pathname !== LEADER)
        return next(request, response);
      const allowed = isKeys ? KEY_METHODS : ["GET"];
      if (!allowed.includes(request.method ?? "")) {
        response.writeHead(405, { allow: allowed.join() }).end("Method Not Allowed\n");
        return;
      }
      const call = new HttpCall(request, response);
      (isKeys ? this.#keys(call, url) : this.#members(call, url)).catch((error: unknown) => {
        const failure = error instanceof V2Error ? error : V2Error.of(toKvError(error));
        // A watch that the store ended. The client's next request gets the reason.
        if (response.headersSent) response.end();
        else this.#respond(response, failure.status, failure.index, failure);
      });
    };
  }

  async #keys(call: HttpCall, url: URL): Promise<void> {
    const { method = "" } = call.request;
    const form = await this.#form(call.request, url);
    const request = parseKeyRequest(method, url.pathname.slice(KEYS.length), form);
    if (request.wait) return await this.#watch(call, request);
    const store = this.#storeFor(call);
    const isRead = method === "GET" || method === "HEAD";
    const { event, index } = await (isRead ? getNode(store, request) : this.#write(store, request));
    const { action, previous } = event;
    const isCreated = action === "create" || (action === "set" && previous === undefined);
    const isBrief = request.noValueOnSuccess && (method === "PUT" || method === "POST");
    const body = isBrief ? { action } : eventJson(event, Date.now());
    this.#respond(call.response, isCreated ? 201 : 200, index, body);
  }

  /** Fields of the body take precedence over those of the query, as in Go. */
  async #form(request: IncomingMessage, url: URL): Promise<URLSearchParams> {
    const { method, headers } = request;
    const isForm = /^application\/x-www-form-urlencoded\s*(;|$)/i.test(
      headers["content-type"] ?? "",
    );
    if (!isForm || (method !== "PUT" && method !== "POST")) return url.searchParams;
    const body = await readBody(request, FORM_FACTOR * this.#backend.limits.maxRequestBytes);
    return new URLSearchParams(`${body}&${url.search.slice(1)}`);
  }

  async #write(store: TreeStore, request: KeyRequest): Promise<Outcome> {
    const run = (): Promise<Outcome> => writeNode(store, request);
    const write = this.#writes.get(request.path)?.then(run, run) ?? run();
    this.#writes.set(request.path, write);
    try {
      return await write;
    } finally {
      if (this.#writes.get(request.path) === write) this.#writes.delete(request.path);
    }
  }

  async #watch(call: HttpCall, request: KeyRequest): Promise<void> {
    const { revision } = await readPath(this.#storeFor(call), "/", true);
    const startRevision = request.waitIndex || revision + 1;
    // An event needs its previous value, which is gone at the compacted revision.
    const oldest = this.#backend.store.compactRevision + 1;
    if (startRevision < oldest) {
      const cause = `the requested history has been cleared [${oldest}/${startRevision}]`;
      throw new V2Error("index-cleared", cause, revision);
    }
    const begin = (): void => call.response.writeHead(200, this.#headers(revision)).flushHeaders();
    const method = this.#methods.get("/etcdserverpb.Watch/Watch") as BidiMethod;
    await watchNode(method, { call, request, startRevision, revision, begin });
    call.response.end();
  }

  async #members(call: HttpCall, url: URL): Promise<void> {
    const bytes = await this.#invoke(call, "Cluster/MemberList", new Uint8Array(0));
    const members = readMessage(rpcPb.MemberListResponseSchema, bytes).members.map(
      ({ ID, name, peerURLs, clientURLs }) => ({ id: ID.toString(16), name, peerURLs, clientURLs }),
    );
    const { revision } = this.#backend.store;
    if (url.pathname === MEMBERS) return this.#respond(call.response, 200, revision, { members });
    const status = await this.#invoke(call, "Maintenance/Status", new Uint8Array(0));
    const { leader } = readMessage(rpcPb.StatusResponseSchema, status);
    const member = members.find(({ id }) => id === leader.toString(16));
    this.#respond(
      call.response,
      member ? 200 : 503,
      revision,
      member ?? { message: "During election" },
    );
  }

  #storeFor(call: HttpCall): TreeStore {
    return {
      range: async (request) => {
        const message = codec.encode(codec.writeRangeRequest, request);
        const bytes = await this.#invoke(call, "KV/Range", message);
        return codec.readRangeResponse(new codec.Reader(bytes));
      },
      txn: async (request) => {
        const bytes = await this.#invoke(
          call,
          "KV/Txn",
          codec.encode(codec.writeTxnRequest, request),
        );
        const { header, result } = codec.readTxnResponse(new codec.Reader(bytes));
        return { revision: header.revision, result };
      },
    };
  }

  async #invoke(call: HttpCall, name: string, message: Uint8Array): Promise<Uint8Array> {
    call.signal.throwIfAborted();
    const method = this.#methods.get(`/etcdserverpb.${name}`) as UnaryMethod;
    const answer = await method.handle(message, call);
    return answer instanceof Uint8Array ? answer : Buffer.concat(answer);
  }

  #headers(index: number): Record<string, string | number> {
    const { clusterId, raftTerm } = this.#backend.header();
    return {
      "Content-Type": "application/json",
      "X-Etcd-Cluster-Id": clusterId.toString(16),
      "X-Etcd-Index": index,
      "X-Raft-Index": this.#backend.store.appliedIndex,
      "X-Raft-Term": raftTerm,
    };
  }

  #respond(response: ServerResponse, status: number, index: number, body: object): void {
    const text = `${JSON.stringify(body)}\n`;
    response.writeHead(status, this.#headers(index)).end(text);
  }
}
