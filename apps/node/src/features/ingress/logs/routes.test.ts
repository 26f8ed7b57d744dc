import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { collect } from "./routes.js";

it("does not replay the log of a machine that returns while it is followed", async () => {
  const machine = { value: { name: "n1" } };
  const proxies = new Map();
  const view = { machines: new Map([["m", machine]]), records: { ingressProxy: proxies } };
  const requests = [{ time: Date.now() - 1_000, path: "/earlier" }];
  const peers = {
    open: async () => Readable.from([Buffer.from(JSON.stringify({ requests, position: [1, 2] }))]),
  };
  const { cursor } = await collect({ view, peers }, { lines: 0 }, null);
  proxies.set("m", {});
  requests.push({ time: Date.now(), path: "/later" });
  expect(await collect({ view, peers }, { lines: 100 }, cursor)).toMatchObject({
    requests: [{ path: "/later" }],
    errors: [],
  });
  expect((await collect({ view, peers }, { lines: 100 }, null)).requests).toHaveLength(2);
});
