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
  const agent = new (identity.ca === undefined ? http : https).Agent({ keepAlive: true });
  onTestFinished(() => agent.destroy());
  const caller = { ...identity, agent };
  const { ca, files, client, peer, api } = caller;
  // Without a certificate the TLS handshake fails, which a client retries until its deadline.
  const isCutOff = ca !== undefined && files === undefined;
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

  for (const [of, request] of API_OPERATIONS) {
    const [method = "", path] = request.split(" ");
    const answer = await send(identity, method, api + path);
    record(
      `API, ${of}: ${request}`,
      !isRefusal(answer),
      of === "health" || rights.api.includes(of),
    );
  }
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
