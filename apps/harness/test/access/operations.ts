import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { join } from "node:path";
import type { KeyValueClient } from "@flotilla/kv/client";
import type { CertificateFiles } from "../../src/cluster/certificates.js";

/** How one identity reaches the listeners of a daemon. */
export interface Caller {
  readonly client: string;
  readonly peer: string;
  readonly api: string;
  readonly ca?: string;
  readonly files?: CertificateFiles;
  /** Set if TLS rejects the certificate, as it does one that is limited to a project. */
  readonly isUnverified?: boolean;
  readonly token?: string;
  /** Keeps connections open between requests. */
  readonly agent?: http.Agent;
}

/** What the operations refer to. Each is harmless for a caller who may do it. */
export interface Fixture {
  readonly directory: string;
  readonly workerId: string;
  /** A lease that holds a cluster record of another machine. */
  readonly machineLease: () => Promise<bigint>;
}

export type StoreClass =
  | "status"
  | "leases"
  | "read application keys"
  | "change application keys"
  | "service registration"
  | "read cluster state"
  | "the worker's records"
  | "change cluster state"
  | "read private state"
  | "foreign leases"
  | "administration";

interface StoreOperation {
  readonly of: StoreClass;
  readonly name: string;
  readonly grpc?: (kv: KeyValueClient, url: string) => Promise<unknown>;
  readonly json: readonly [path: string, body: () => Promise<object> | object];
}

const bytes = (text: string) => Buffer.from(text);
const endOf = (prefix: string) => `${prefix.slice(0, -1)}0`;

const put = (of: StoreClass, key: string, value = "{}"): StoreOperation => ({
  of,
  name: `put ${key}`,
  grpc: (kv) => kv.put(key, value, { prevKv: true }),
  json: ["kv/put", () => ({ key: btoa(key), value: btoa(value), prev_kv: true })],
});

const range = (of: StoreClass, key: string, rangeEnd = endOf(key)): StoreOperation => ({
  of,
  name: `range ${JSON.stringify([key, rangeEnd])}`,
  grpc: (kv) => kv.range(key, { rangeEnd }),
  json: ["kv/range", () => ({ key: btoa(key), range_end: btoa(rangeEnd) })],
});

const remove = (of: StoreClass, prefix: string): StoreOperation => ({
  of,
  name: `delete ${prefix}`,
  grpc: (kv) => kv.delete(prefix, { prefix: true }),
  json: ["kv/deleterange", () => ({ key: btoa(prefix), range_end: btoa(endOf(prefix)) })],
});

const watch = (of: StoreClass, prefix: string): StoreOperation => ({
  of,
  name: `watch ${prefix}`,
  async grpc(kv) {
    for await (const _ of kv.watch(prefix, { prefix: true, startRevision: 1 })) break;
  },
  json: [
    "watch",
    () => ({ create_request: { key: btoa(prefix), range_end: btoa(endOf(prefix)) } }),
  ],
});

const compare = (of: StoreClass, key: string): StoreOperation => ({
  of,
  name: `compare ${key}`,
  grpc: (kv) =>
    kv.txn({
      compare: [{ key: bytes(key), target: "value", result: "less", value: bytes("8") }],
      success: [],
    }),
  json: ["kv/txn", () => ({ compare: [{ key: btoa(key), target: "VALUE", value: btoa("8") }] })],
});

const nestedPut = (of: StoreClass, key: string): StoreOperation => ({
  of,
  name: `nested put ${key}`,
  grpc(kv) {
    const success = [{ type: "put", request: { key: bytes(key), value: bytes("") } }] as const;
    const request = { compare: [], success, failure: [] };
    return kv.txn({ compare: [], success: [{ type: "txn", request }] });
  },
  json: [
    "kv/txn",
    () => ({ success: [{ request_txn: { success: [{ request_put: { key: btoa(key) } }] } }] }),
  ],
});

const call = (
  of: StoreClass,
  path: string,
  body: object,
  grpc?: StoreOperation["grpc"],
): StoreOperation => ({ of, name: path, json: [path, () => body], ...(grpc && { grpc }) });

/** The requests that the matrix sends to the store's client port. */
export function storeOperations({ directory, workerId, machineLease }: Fixture): StoreOperation[] {
  const lease = (path: string, grpc: (kv: KeyValueClient, id: bigint) => Promise<unknown>) => ({
    of: "foreign leases" as const,
    name: path,
    grpc: async (kv: KeyValueClient) => grpc(kv, await machineLease()),
    json: [path, async () => ({ ID: `${await machineLease()}` })] as const,
  });
  const other = "f".repeat(32);
  const admin = "administration";
  return [
    call("status", "cluster/member/list", {}, (kv) => kv.members()),
    call("status", "maintenance/status", {}, (kv, url) => kv.status(url)),
    call("status", "maintenance/alarm", {}, (kv) => kv.maintenance.alarms()),
    call("leases", "lease/grant", { TTL: 60 }, (kv) => kv.leaseGrant(60)),
    put("change application keys", "/app/key"),
    range("read application keys", "/app/"),
    watch("read application keys", "/app/"),
    remove("change application keys", "/app/old/"),
    nestedPut("change application keys", "/flotilla-app/key"),
    call("change application keys", "lock/unlock", { key: btoa("/app/lock/1") }),
    put("service registration", "/skydns/local/flotilla/own-app/a"),
    range("read cluster state", "/flotilla/"),
    watch("read cluster state", "/flotilla/"),
    compare("read cluster state", "/flotilla/cluster"),
    put("the worker's records", `/flotilla/states/none.service/${workerId}`),
    put("change cluster state", "/flotilla/units/none.service"),
    put("change cluster state", "/flotilla/desired/none.service"),
    put("change cluster state", "/flotilla/tokens/none"),
    put("change cluster state", "/flotilla/members/none"),
    put("change cluster state", "/flotilla/finished/none.service"),
    put("change cluster state", `/flotilla/machines/${other}`),
    put("change cluster state", `/flotilla/machines/${other}/${workerId}`),
    put("change cluster state", `/flotilla/states/none.service/${other}`),
    put("change cluster state", `/flotilla/states/none.service/${other}/${workerId}`),
    put("change cluster state", `/skydns/local/flotilla/machines/n1/${workerId}`),
    put("change cluster state", "/skydns/local/flotilla/web/extra"),
    put("change cluster state", "/skydns/local/flotilla/WEB/extra"),
    nestedPut("change cluster state", "/flotilla/schedule/none.service"),
    remove("change cluster state", "/flotilla/timers/"),
    call("change cluster state", "lock/unlock", { key: btoa("/flotilla/timers/none") }),
    call("change cluster state", "election/resign", { leader: { key: btoa("/flotilla/none") } }),
    range("read private state", "/flotilla.private/"),
    range("read private state", "\0", "\0"),
    watch("read private state", "/flotilla.private/"),
    compare("read private state", "/flotilla.private/key"),
    compare("read private state", "/flotilla/peer-key"),
    call("read private state", "election/leader", { name: btoa("/flotilla.private") }),
    call("read private state", "maintenance/snapshot", {}, (kv, url) =>
      kv.maintenance.saveSnapshot(url, join(directory, `${Math.random()}.db`)),
    ),
    lease("lease/revoke", (kv, id) => kv.leaseRevoke(id)),
    lease("lease/keepalive", (kv, id) => kv.leaseKeepAlive(id)),
    // These fail after authorization, because the revision or member does not exist.
    call(admin, "kv/compaction", { revision: 2 ** 40 }, (kv) => kv.compact(2 ** 40)),
    call(admin, "cluster/member/remove", { ID: 1 }, (kv) => kv.cluster.remove(1n)),
    call(admin, "cluster/member/promote", { ID: 1 }, (kv) => kv.cluster.promote(1n)),
    call(admin, "cluster/member/add", {}, (kv) => kv.cluster.add([])),
    call(admin, "maintenance/transfer-leadership", { targetID: 1 }, (kv, url) =>
      kv.maintenance.moveLeader(url, 1n),
    ),
    call(admin, "auth/enable", {}, (kv) => kv.auth.enable()),
    call(admin, "auth/user/list", {}, (kv) => kv.auth.users()),
    call(admin, "maintenance/defragment", {}, (kv, url) => kv.maintenance.defragment(url)),
    call(admin, "maintenance/hashkv", {}, (kv, url) => kv.hashKv(url)),
    call(admin, "maintenance/alarm", { action: "DEACTIVATE", alarm: "NOSPACE", memberID: 1 }),
    call(admin, "limits/list", {}, (kv) => kv.limits.list()),
  ];
}

export type ApiClass = "health" | "read" | "deploy" | "admin" | "any machine" | "managers";

/** The requests that the matrix sends besides those of openapi.json. Most name nothing that exists. */
export const API_OPERATIONS: readonly (readonly [of: ApiClass, request: string])[] = [
  ["health", "GET /health"],
  ["read", "GET /flotilla/v1/units"],
  ["read", "GET /metrics"],
  ["read", "GET /fleet/v1/units"],
  ["deploy", "DELETE /flotilla/v1/units/absent.service"],
  ["deploy", "POST /flotilla/v1/units/absent.service/exec"],
  ["deploy", "DELETE /fleet/v1/units/absent.service"],
  ["admin", "GET /flotilla/v1/tokens"],
  ["admin", "PUT /flotilla/v1/machines/absent/availability"],
  ["admin", "PATCH /fleet/v1/machines"],
  ["any machine", "GET /flotilla/v1/local/report"],
  ["managers", "GET /flotilla/v1/local/units/absent.service/status"],
  ["managers", "GET /flotilla/v1/local/units/absent.service/journal"],
  ["managers", "POST /flotilla/v1/local/units/absent.service/restart"],
  ["managers", "POST /flotilla/v1/local/units/absent.service/exec"],
];

/** Sends an HTTP request. Resolves to the status and the body's first chunk; status 0 if it is cut off. */
export function send(
  { ca, files, token, agent }: Partial<Caller>,
  method: string,
  url: string,
  body?: object,
  headers: Record<string, string> = {},
): Promise<{ readonly status: number; readonly text: string }> {
  const options = {
    method,
    agent: agent ?? false,
    headers: { ...headers, ...(token && { authorization: `Bearer ${token}` }) },
    ...(ca && { ca: readFileSync(ca) }),
    ...(files && { cert: readFileSync(files.cert), key: readFileSync(files.key) }),
  };
  return new Promise((resolve) => {
    const request = (url.startsWith("https:") ? https : http).request(url, options, (response) => {
      const finish = (text: unknown = ""): void => {
        resolve({ status: response.statusCode ?? 0, text: String(text) });
        if (/watch|snapshot/.test(url)) request.destroy();
      };
      response
        .on("error", () => {})
        .once("data", finish)
        .once("close", finish);
    });
    request.on("error", ({ message }) => resolve({ status: 0, text: message }));
    request.end(body && JSON.stringify(body));
  });
}
