import { readFileSync } from "node:fs";
import http from "node:http";
import { connect as connectHttp2 } from "node:http2";
import https from "node:https";
import { connect } from "@flotilla/kv/client";
import { expect, onTestFinished } from "vitest";
import {
  API_OPERATIONS,
  type ApiClass,
  type Caller,
  type Fixture,
  type StoreClass,
  send,
  storeOperations,
} from "./operations.js";
import { API_ROUTES } from "./routes.js";

/** The classes of operation that an identity may use. All others must be refused. */
export interface Rights {
  readonly store: readonly StoreClass[] | "all";
  readonly peerPort: boolean;
  readonly api: readonly ApiClass[];
}

const isRefusal = ({ status, text }: { status: number; text: string }): boolean =>
  [0, 401, 403].includes(status) || text.includes("permission denied");

/** Sends every operation to every listener, and compares the outcomes with the rights. */
export async function expectRights(identity: Caller, rights: Rights, fixture: Fixture) {
  await expectStoreRights(identity, rights, fixture);
  await expectApiRights(identity, rights.api);
}

function keptAlive(identity: Caller): Caller {
  const agent = new (identity.ca === undefined ? http : https).Agent({ keepAlive: true });
  onTestFinished(() => agent.destroy());
  return { ...identity, agent };
}

/** Every route of openapi.json is sent, except for the changes that the identity may make. */
async function expectApiRights(identity: Caller, allowed: Rights["api"]): Promise<void> {
  const caller = keptAlive(identity);
  const wrong: string[] = [];
  const check = async (of: ApiClass, method: string, path: string, body?: object) => {
    const headers = { "content-type": "application/json" };
    const answer = await send(caller, method, caller.api + path, body, headers);
    const isAllowed = of === "health" || allowed.includes(of);
    if (isRefusal(answer) === isAllowed) wrong.push(`${of}: ${method} ${path}: ${answer.status}`);
  };
  for (const [of, request] of API_OPERATIONS) {
    const [method = "", path = ""] = request.split(" ");
    await check(of, method, path);
  }
  for (const { role, method, path, body } of API_ROUTES) {
    if (role === "none" || (method !== "GET" && allowed.includes(role))) continue;
    await check(role, method, path, body);
  }
  expect(wrong).toEqual([]);
}

/** Sends every operation to the store's client and peer ports. */
export async function expectStoreRights(
  identity: Caller,
  rights: Omit<Rights, "api">,
  fixture: Fixture,
): Promise<void> {
  const caller = keptAlive(identity);
  const { ca, files, client, peer, isUnverified } = caller;
  // Without a valid certificate the TLS handshake fails, which a client retries until its deadline.
  const isCutOff = ca !== undefined && (files === undefined || isUnverified === true);
  const tls = {
    ...(ca && { caFile: ca }),
    ...(files && { certFile: files.cert, keyFile: files.key }),
  };
  await using kv = connect({ endpoints: [client], tls, timeoutMs: isCutOff ? 20 : 60_000 });
  const actual: Record<string, boolean> = {};
  const expected: Record<string, boolean> = {};
  const record = (name: string, isAllowed: boolean, shouldBe: boolean): void => {
    actual[name] = isAllowed;
    expected[name] = shouldBe;
  };

  for (const { of, name, grpc, json } of storeOperations(fixture)) {
    const allowed = rights.store === "all" || rights.store.includes(of);
    const { token: _, ...withoutToken } = caller;
    const answer = await send(withoutToken, "POST", `${client}/v3/${json[0]}`, await json[1]());
    record(`gateway, ${of}: ${name}`, !isRefusal(answer), allowed);
    // A watch reconnects for ever.
    if (grpc === undefined || (isCutOff && name.startsWith("watch"))) continue;
    const code = await grpc(kv, client).then(
      () => "ok",
      (error) => error.code,
    );
    const refusals = isCutOff ? ["unavailable", "timeout"] : ["permission-denied"];
    record(`gRPC, ${of}: ${name}`, !refusals.includes(code), allowed);
  }

  for (const path of ["/members", "/members/hashkv"]) {
    const { status } = await send(caller, "GET", peer + path);
    record(`peer port: ${path}`, status === 200, rights.peerPort);
  }
  record("peer port: consensus", await reachesConsensus(caller), rights.peerPort);
  expect(actual).toEqual(expected);
}

/** Whether an HTTP/2 call gets past the port's check of its caller, which answers UNAUTHENTICATED. */
function reachesConsensus({ peer, ca, files }: Caller): Promise<boolean> {
  const session = connectHttp2(peer, {
    ...(ca && { ca: readFileSync(ca), servername: "", checkServerIdentity: () => undefined }),
    ...(files && { cert: readFileSync(files.cert), key: readFileSync(files.key) }),
  });
  return new Promise<boolean>((resolve) => {
    session.on("error", () => resolve(false));
    session
      .request({ ":method": "POST", ":path": "/none/None", "content-type": "application/grpc" })
      .on("response", (headers) => resolve(headers["grpc-status"] !== "16"))
      .on("error", () => resolve(false))
      .on("close", () => resolve(false))
      .end();
  }).finally(() => session.destroy());
}
