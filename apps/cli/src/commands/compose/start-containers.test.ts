import { expect, it } from "vitest";
import { contextOf } from "../../../test/context.js";
import { startContainers } from "./start-containers.js";

/** Starts a container that keeps restarting. Its machine gives these exit codes, and then none. */
function start(codes: (number | undefined)[]) {
  const unit = { name: "run-1.service", desired: "launched", current: "launched", target: "m" };
  const state = { name: unit.name, machine: "m", launched: true, changedAt: 1, restarts: 0 };
  const { context, printed } = contextOf({
    put: async () => undefined,
    unit: async () => unit,
    units: async () => [unit],
    states: async () => [{ ...state, active: "activating", sub: "auto-restart" }],
    async status() {
      state.restarts++;
      return [{ machine: "m", exitCode: codes.shift() }];
    },
    journal: () => [],
  });
  const services = [{ service: "", units: [unit], instances: [unit] }];
  return startContainers(context, services, [{ name: "retried", unit }]).then(
    () => printed.join(),
    ({ message }) => message,
  );
}

it.each([
  [[undefined, 5], "  retried: started"],
  [[203], "cannot start retried: it is restarting"],
  [[], "cannot start retried: it is restarting"],
])("judges a restarting container by its exit codes %j", async (codes, expected) => {
  expect(await start(codes)).toBe(expected);
});
