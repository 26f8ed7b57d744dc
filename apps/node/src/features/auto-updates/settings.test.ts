import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { serve } from "../../../test/support/serve.js";
import { Router } from "../../api/router.js";
import { capabilityUsers } from "../../daemon/features.js";
import { clusterSetting, settingsRoutes } from "./settings.js";

it("refuses the cluster's setting while a manager would ignore it", async () => {
  const state = await startImageState("m1", "m2", "w1");
  const { view, put } = state;
  const addresses = { keyFingerprint: "", ip: "", api: "", peerUrl: "", clientUrl: "" };
  for (const [id, role] of Object.entries({ m1: "manager", m2: "manager", w1: "worker" })) {
    await put("member", id, { name: id, role, joinedAt: 0, ...addresses });
  }
  const capabilities = ["auto-update-settings"];
  const upgrade = (id) => put("machine", id, { ...view.machines.get(id).value, capabilities });
  const router = new Router();
  settingsRoutes(router, state);
  const api = await serve(router);
  async function set(settings) {
    const request = {
      method: "PUT",
      body: JSON.stringify(settings),
      headers: { "content-type": "application/json" },
    };
    const response = await fetch(`${api.url}/flotilla/v1/auto-update`, request);
    await view.refresh();
    return response.text();
  }

  await upgrade("m1");
  expect(await set({ schedule: "daily" })).toContain("the flotillad of m2 is too old");
  expect([await set({}), clusterSetting(view)]).toEqual(["", undefined]);
  expect(capabilityUsers("auto-update-settings", view)).toEqual([]);

  await upgrade("m2");
  expect(await set({ schedule: "daily" })).toBe("");
  expect(capabilityUsers("auto-update-settings", view)).toHaveLength(1);
});
