import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { serve } from "../../../test/support/serve.js";
import { Router } from "../../api/router.js";
import { clusterSetting, settingsRoutes } from "./settings.js";

it("turns the cluster's setting on and off", async () => {
  const state = await startImageState("m1");
  const { view } = state;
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

  expect(await set({ schedule: "daily" })).toBe("");
  expect(clusterSetting(view)).toMatchObject({ calendar: "daily" });
  expect([await set({}), clusterSetting(view)]).toEqual(["", undefined]);
});
