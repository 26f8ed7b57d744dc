import { expect, it } from "vitest";
import { history } from "./history.js";

it.each([
  [{}, "rollback to 1 with data"],
  [{ notRestored: ["shop_db"] }, "rollback to 1 with some of the data"],
])("says how much data a rollback with %j has restored", async (facts, action) => {
  const rollback = { revision: 3, at: 1, cause: "rollback", restores: 1, withData: true };
  const api = {
    projects: { revisions: async () => [{ ...rollback, services: [], changed: [], ...facts }] },
    deployments: { list: async () => [] },
  };
  const printed = [];
  const output = { show: async (_value, text) => printed.push(text()) };
  const command = { optsWithGlobals: () => ({ projectName: "shop" }) };
  await history({ context: { api, output }, command, environment: {} });
  expect(printed).toEqual([expect.stringContaining(action)]);
});
