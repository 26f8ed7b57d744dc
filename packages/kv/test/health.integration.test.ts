import { healthPb as pb } from "@flotilla/kv-client/internal";
import { expect, test } from "vitest";
import { startStore } from "../src/index.js";
import type { Backend } from "../src/server/backend.js";
import { healthAnswer } from "../src/server/client-port/health.js";
import { startCluster } from "./support/cluster.js";
import { RawGrpc } from "./support/raw-grpc.js";

const ask = (service: string) => [pb.HealthCheckRequestSchema, { service }] as const;

test("gRPC's health service answers as etcd's", async () => {
  await using store = await startStore();
  await using raw = new RawGrpc(store.clientUrls[0] ?? "");
  const check = "/grpc.health.v1.Health/Check";
  const { code, body } = await raw.invoke(check, ...ask(""));
  expect([code, body.toString("hex")]).toEqual([0, "0801"]);
  const other = await raw.invoke(check, ...ask("etcdserverpb.KV"));
  expect([other.code, other.message]).toEqual([5, "unknown service"]);

  // The stream stays open: it ends at its deadline.
  const watch = "/grpc.health.v1.Health/Watch";
  const deadline = { "grpc-timeout": "300m" };
  const watched = await raw.invoke(watch, ...ask(""), deadline);
  expect([watched.code, watched.messages.map(String)]).toEqual([4, ["\b\u0001"]]);
  const unknown = await raw.invoke(watch, ...ask("x"), deadline);
  expect(unknown.messages.map(String)).toEqual(["\b\u0003"]);
});

test("a member without a quorum is alive, and healthy by itself, but not ready", async () => {
  await using cluster = await startCluster(3);
  const [left, ...others] = cluster.members;
  const ask = async (path: string): Promise<readonly [number, string]> => {
    const response = await fetch(`${left?.clientUrls[0]}${path}`);
    return [response.status, await response.text()];
  };
  expect(await ask("/readyz")).toEqual([200, "ok\n"]);
  await Promise.all(others.map((member) => member.stop()));
  expect(await ask("/livez?verbose")).toEqual([200, "[+]serializable_read ok\nok\n"]);
  expect(await ask("/readyz")).toEqual([
    503,
    "[+]data_corruption ok\n[+]serializable_read ok\n" +
      "[-]linearizable_read failed: no response from a quorum\n[+]non_learner ok\n",
  ]);
  expect(await ask("/readyz?exclude=linearizable_read")).toEqual([200, "ok\n"]);
  expect(await ask("/readyz/data_corruption")).toEqual([200, "ok\n"]);
  expect((await ask("/readyz/nothing"))[0]).toBe(404);
  expect((await ask("/health"))[0]).toBe(503);
  expect((await ask("/health?serializable=true"))[0]).toBe(200);
});

test("a member whose disk is full is not healthy, unless NOSPACE is left out", async () => {
  const log = { status: () => ({ diskFull: true }), readBarrier: async () => {} };
  const store = { alarms: { list: () => [] } };
  const backend = { log, store, version: "3.5.21" } as unknown as Backend;
  const ask = async (query = ""): Promise<unknown> =>
    await healthAnswer(backend, new URL(`http://h/health${query}`));
  expect(await ask()).toMatchObject({
    isHealthy: false,
    body: '{"health":"false","reason":"the log disk is full"}\n',
  });
  expect(await ask("?exclude=NOSPACE")).toMatchObject({ isHealthy: true });
});
