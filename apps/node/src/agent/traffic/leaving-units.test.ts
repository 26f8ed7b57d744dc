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

it("asks the machine's own proxy only if no other proxy can be late", async () => {
  const events = [];
  const leaving = new LeavingUnits({
    isBackend: () => true,
    isReplacedAlone: (unit) => unit === "alone",
    publish: async () => undefined,
  });
  leaving.confirmWith(async (unit) => void events.push(`asked for ${unit}`));
  const withdraw = (unit) => leaving.withdraw(unit).then(() => events.push(`${unit} may stop`));
  await Promise.all([withdraw("clustered"), withdraw("alone")]);
  expect(events).toEqual(["asked for alone", "alone may stop", "clustered may stop"]);
});
