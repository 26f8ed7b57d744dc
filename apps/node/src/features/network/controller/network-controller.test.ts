import { pino } from "pino";
import { expect, it } from "vitest";
import { startImageState } from "../../../../test/support/image-state.js";
import { NetworkController } from "./network-controller.js";

const PEER = { endpoint: "10.0.0.1", addresses: [], controlPorts: [], routes: [] };
const ATTACHMENT = { address: "172.27.1.2", networks: [], names: [], links: [], ports: [] };

it("keeps the attachments of a machine without a lease for as long as it is only slow", async () => {
  const state = await startImageState("m1");
  const { store, keys, view, put } = state;
  const { revision: leadership } = await store.put(keys.engine, "m1");
  await put("networkPeer", "m1", PEER);
  for (const machine of ["slow", "dead"]) {
    await put("attachment", `web.service/${machine}`, { ...ATTACHMENT, healthy: true });
  }

  const planner = { slowMachines: () => ["slow"] };
  const controller = new NetworkController({ ...state, planner, log: pino({ level: "silent" }) });
  await controller.run(leadership);
  await controller.run(leadership);
  expect([...view.records.attachment.keys()]).toEqual(["web.service/slow"]);

  planner.slowMachines = () => [];
  await controller.run(leadership);
  expect(view.records.attachment.size).toBe(0);
});
