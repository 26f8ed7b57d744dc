import { expect, it } from "vitest";
import { LeavingUnits } from "./leaving-units.js";

it("publishes a backend as leaving once, and holds its stop back until it has drained", async () => {
  const published = [];
  const leaving = new LeavingUnits({
    isBackend: (unit) => unit === "web",
    publish: async (unit) => void published.push([unit, leaving.has(unit)]),
  });
  const stops = [leaving.withdraw("web"), leaving.withdraw("web")];
  await leaving.withdraw("db");
  expect(leaving.has("web")).toBe(true);
  await Promise.all(stops);
  expect([published, leaving.has("web")]).toEqual([[["web", true]], false]);
});
