import { expect, it } from "vitest";
import { requireOnlyAdditions } from "./only-adds.js";

function check({ action = "create", bind = {}, units = ["shop-web@1.service"] }) {
  const api = { volumes: { list: async () => [{ name: "shop_data", units }] } };
  return requireOnlyAdditions(api, {
    services: [{ service: "db", action }],
    binds: [{ volume: "shop_data", shown: "./data", services: ["db"], ...bind }],
  });
}

it.each(["create", "start", "none"])("accepts the action %s", async (action) => {
  await expect(check({ action })).resolves.toBeUndefined();
});

it.each(["scale", "schedule", "replace"])("refuses the action %s", async (action) => {
  await expect(check({ action })).rejects.toThrow("cannot create db: it is deployed");
});

it.each([{ relocation: { to: "volume" } }, { relinkedUnits: ["shop-web@1.service"] }])(
  "accepts %j only for a volume that no unit mounts",
  async (bind) => {
    await expect(check({ bind })).rejects.toThrow("would move the data of ./data");
    await expect(check({ bind, units: [] })).resolves.toBeUndefined();
  },
);
