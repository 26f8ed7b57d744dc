import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { consequence } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { serve } from "../../test/support/serve.js";
import { NodeError, type NodeErrorCode } from "../errors.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { refuseUnaccepted } from "./acceptance.js";
import type { Authenticator } from "./auth/authenticator.js";
import { describeError } from "./http-errors.js";
import { Peers } from "./peers.js";
import { Router } from "./router.js";

/** Returns the result of calling a peer that fails with this code. */
async function refusedWith(code: NodeErrorCode): Promise<ReturnType<typeof describeError>> {
  const router = new Router().on("GET /flotilla/v1/local/it", () => {
    throw new NodeError(code, "it will not", { hint: "ask otherwise" });
  });
  return answerOf((await serve(router)).url);
}

/** Returns the result of calling a peer at this URL. */
async function answerOf(url: string): Promise<ReturnType<typeof describeError>> {
  const view = { machines: new Map([["m2", { value: { name: "n2", api: url } }]]) };
  const peers = new Peers({
    view: view as unknown as ClusterView,
    authenticator: {} as Authenticator,
    tls: () => undefined,
  });
  const asked = peers.open("m2", { route: "GET /flotilla/v1/local/it" });
  return describeError(await asked.then(undefined, (error: unknown) => error));
}

it.each([
  ["bad-request", 400],
  ["not-allowed", 403],
  ["needs-manager", 403],
  ["not-found", 404],
  ["not-launched", 409],
] as const)("passes on a peer's %s error", async (code, status) => {
  const error = { code, message: "n2: it will not", hint: "ask otherwise" };
  expect(await refusedWith(code)).toEqual([status, { error }]);
});

it.each(["failed", "store-unavailable"] as const)(
  "reports a peer that answers with %s as unreachable",
  async (code) => {
    const answer = [502, { error: { code: "machine-unreachable" } }];
    expect(await refusedWith(code)).toMatchObject(answer);
  },
);

it("passes on the reason of a peer's error", async () => {
  const router = new Router().on("GET /flotilla/v1/local/it", () => {
    throw new NodeError("unit-differs", "in new words", { reason: "contention" });
  });
  const answer = await answerOf((await serve(router)).url);
  expect(answer).toMatchObject([409, { error: { code: "unit-differs", reason: "contention" } }]);
});

it("passes on the consequences of a peer's refusal", async () => {
  const consequences = [consequence("second-writer", "db", "two containers would write to /data")];
  const router = new Router().on("GET /flotilla/v1/local/it", () => {
    refuseUnaccepted(consequences, {});
  });
  const answer = await answerOf((await serve(router)).url);
  expect(answer).toMatchObject([409, { error: { code: "not-accepted", consequences } }]);
});

it("names an unreachable machine and gives a hint", async () => {
  const nobody = createServer().listen(0, "127.0.0.1");
  await once(nobody, "listening");
  const { port } = nobody.address() as AddressInfo;
  nobody.close();
  await once(nobody, "close");
  const [status, { error }] = await answerOf(`http://127.0.0.1:${port}`);
  expect(status).toBe(502);
  expect(error.message).toMatch(/^n2: http:.*ECONNREFUSED/);
  expect(error.hint).toBe("flotilla doctor checks all machines");
});
