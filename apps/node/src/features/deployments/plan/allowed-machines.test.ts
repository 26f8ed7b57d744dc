import { readDefinition } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { pod, service } from "../../../../test/support/deployment-world.js";
import { startImageState } from "../../../../test/support/image-state.js";
import { allowedMachines } from "./allowed-machines.js";

const needs = (pair: string) => `[X-Fleet]\nMachineMetadata=${pair}\n`;

it("allows the machines that a service's placement does, even if they take no units now", async () => {
  const { view, put } = await startImageState("m1");
  const known = view.machines.get("m1").value;
  const add = (id: string, capabilities: string[], more = {}) =>
    put("machine", id, { ...known, id, name: `${id}-name`, capabilities, ...more });
  await add("m1", ["containers"]);
  await add("m2", ["containers", "host-pid"], { availability: "cordoned" });
  await add("m3", ["containers"], { metadata: { disk: "ssd" }, schedulable: false });
  await add("m4", [], { metadata: { disk: "ssd" } });
  await put("volume", "shop_data", { machine: "m1", machineName: "m1-name", id: "v1" });
  const global = service("global", { lines: `${needs("disk=ssd")}Global=yes` });
  const services = [
    service("data", { lines: "Volume=shop_data:/data" }),
    service("named", { lines: "[X-Flotilla]\nMachine=m1-name m3-name" }),
    service("able", { lines: needs("flotilla.host-pid=yes") }),
    service("nowhere", { lines: needs("disk=tape") }),
    { ...global, unit: "shop-global.service" },
    pod({ web: {}, side: {} }, needs("disk=ssd")),
  ].map(({ unit, content }) => readDefinition(unit, content));
  expect(allowedMachines("shop", services, view)).toEqual({
    "shop-data@.service": ["m1", "m2", "m3"],
    "shop-named@.service": ["m1", "m3"],
    "shop-able@.service": ["m2"],
    "shop-nowhere@.service": [],
    "shop-global.service": ["m3"],
    "shop-web-pod@.service": ["m3"],
  });
  expect(() => allowedMachines("blog", services, view)).toThrow("not a unit of project blog");
});
