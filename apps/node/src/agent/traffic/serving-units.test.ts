import { expect, it } from "vitest";
import { ServingUnits } from "./serving-units.js";

it("serves while a container runs and is ready, and withdraws it before a stop", async () => {
  const status = { name: "web", active: "active", address: "10.210.0.2", mainPid: 7 };
  const events = [];
  let [change, endDrain, isReady] = [undefined, undefined, false];
  const onChange = (listener) => {
    change = listener;
    return () => {};
  };
  using serving = new ServingUnits({
    supervisor: { list: () => [status, { name: "plain", active: "active", mainPid: 8 }], onChange },
    isReady: () => isReady,
    isRouted: () => true,
    drain: () => new Promise((resolve) => (endDrain = resolve)),
  });
  serving.reportTo(async (unit, isServing) => void events.push(`${unit} ${isServing}`));
  isReady = true;
  serving.refresh("web");
  expect(events.splice(0)).toEqual(["web false", "web true"]);

  const withdrawn = serving.withdraw("web").then(() => events.push("may stop"));
  await expect.poll(() => endDrain).toBeDefined();
  change(status);
  expect(events.splice(0)).toEqual(["web false", "web false"]);
  endDrain();
  await withdrawn;
  // The stop was called off.
  serving.refresh("web");
  change({ ...status, mainPid: 0 });
  expect(events).toEqual(["may stop", "web true", "web false"]);
});
