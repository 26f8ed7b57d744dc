import { expect, it } from "vitest";
import { contextOf } from "../../../../test/context.js";
import { createStopped } from "./create.js";

it("stops a container that is due for a restart, and keeps its unit and file", async () => {
  const name = "app-web@1.service";
  const puts: unknown[] = [];
  // The API has no `destroy`: a unit that is created again loses its container's files.
  const { context } = contextOf({
    unit: async () => ({ content: "stored" }),
    put: async (...given: unknown[]) => void puts.push(given),
  });
  const service = { service: "web", unit: "app-web@.service", content: "new", instances: [name] };
  const plan = { service: "web", action: "restart", add: [], remove: [] };
  const next = async () => ({
    units: [{ name, hash: "h", target: "m" }],
    states: [{ name, hash: "h", machine: "m", launched: false }],
  });
  await createStopped(context as never, [service as never], [plan as never], { next } as never);
  expect(puts).toEqual([[name, { content: "stored", desired: "loaded", replace: true }]]);
});
