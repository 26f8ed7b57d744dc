import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { HostNetwork } from "./host-network.js";

it("applies overlapping states one after another, also after a failure", async () => {
  const state = {
    range: "10.210.0.0/16",
    subnet: "10.210.0.0/24",
    endpoint: "192.0.2.1",
    backend: "vxlan",
    peers: [],
    services: [],
    protectedPorts: [],
    protectedEndpoints: [],
    containers: [{ address: "10.210.0.2", networks: [] }],
  };
  const events = [];
  const run = async () => {
    events.push("begin");
    await nextTurn();
    events.push("end");
    throw new Error("no nft");
  };
  const host = new HostNetwork({ id: "test", run });
  const results = await Promise.allSettled([host.apply(state), host.apply(state)]);
  expect(results).toMatchObject(Array(2).fill({ reason: { message: "no nft" } }));
  expect(events.join()).not.toContain("begin,begin");
});
