import { serviceFacts } from "@flotilla/compose/convert";
import { expect, it } from "vitest";
import { failoverWarnings } from "./failover-warnings.js";

it.each([
  { up: ["m1"], down: [], count: 0 },
  { up: ["m1"], down: ["m2"], count: 1 },
  { up: ["m1", "m2"], down: [], count: 1 },
])("warns of an anonymous volume with $up up and $down down", async ({ up, down, count }) => {
  const file = { unit: "shop-db@.service", content: "[Container]\nImage=a\nVolume=/data\n" };
  const converted = { mode: "replicated", image: { reference: "a" }, volumes: [], externals: [] };
  const db = { service: "db", ...file, ...converted, facts: serviceFacts(file) };
  const cluster = { groups: [{ services: [db] }], facts: { machines: up } };
  const api = { downMachines: async () => down };
  expect(await failoverWarnings(api, cluster, [db], () => false)).toHaveLength(count);
});
