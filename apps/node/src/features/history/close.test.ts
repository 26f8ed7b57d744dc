import { expect, it } from "vitest";
import { historyFeature } from "./index.js";

it("closes while a unit does not answer, as during a handover", async () => {
  const asked = {};
  const promise = new Promise((resolve) => Object.assign(asked, { resolve }));
  const supervisor = {
    list: () => [{ name: "a.service", restarts: 0 }],
    content: () => "",
    onChange: () => () => {},
    status: () => new Promise(() => asked.resolve()),
  };
  const context = {
    config: { "history-interval": 60 },
    directory: { path: "/nonexistent" },
    view: { units: new Map([["a.service", { createRevision: 1 }]]) },
    models: { get: () => ({}) },
    log: { child: () => ({}) },
  };
  const feature = await historyFeature.open(context, { projects: {}, volumes: {} });
  const router = { on: () => router };
  feature.start({ router, units: { supervisor } });
  await promise;
  await expect(feature.close()).resolves.toBeUndefined();
});
