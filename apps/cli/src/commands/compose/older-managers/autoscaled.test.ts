import { expect, it } from "vitest";
import { withLiveCount } from "./autoscaled.js";

const UNIT = "shop-web@.service";
const names = (...numbers) => numbers.map((number) => `shop-web@${number}.service`);
const BOUNDS = { min: 2, max: 4 };

function replicas(autoscale, live, { source, asked } = {}) {
  const service = {
    service: "web",
    unit: UNIT,
    mode: "replicated",
    instances: names(1),
    autoscale,
  };
  const units = [UNIT, "shop-db@7.service", ...names(...live)].map((name) => ({ name }));
  const autoscalers = source ? [{ template: UNIT, source, policy: BOUNDS }] : [];
  return withLiveCount(service, { units, autoscalers, asked }).instances;
}

it("keeps the live replicas within the bounds", () => {
  expect(replicas(BOUNDS, [1, 2, 5])).toEqual(names(1, 2, 5));
  expect(replicas(BOUNDS, [])).toEqual(names(1, 2));
  expect(replicas(BOUNDS, [1, 2, 3, 4, 10])).toEqual(names(1, 2, 3, 4));
});

it("respects a policy from the command line, but not one that left the file", () => {
  expect(replicas(undefined, [1, 2, 3], { source: "api" })).toEqual(names(1, 2, 3));
  expect(replicas(undefined, [1, 2, 3], { source: "file" })).toEqual(names(1));
});

it("applies --scale within the bounds only", () => {
  expect(replicas(BOUNDS, [1, 2, 3], { asked: 2 })).toEqual(names(1, 2));
  expect(() => replicas(BOUNDS, [1, 2], { asked: 9 })).toThrow("between 2 and 4");
});
