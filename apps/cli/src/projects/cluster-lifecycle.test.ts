import { expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
import { lifecycleOf } from "./cluster-lifecycle.js";

/** Starts a container that keeps restarting. Its machine gives these exit codes, and then none. */
function start(codes: (number | undefined)[]) {
  const unit = { name: "run-1.service", desired: "launched", current: "launched", target: "m" };
  const state = { name: unit.name, machine: "m", launched: true, changedAt: 1, restarts: 0 };
  const { context } = contextOf({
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
  return lifecycleOf(context)
    .launch([{ name: "retried", unit }])
    .then(
      () => "started",
      ({ message }) => message,
    );
}

it.each([
  [[undefined, 5], "started"],
  [[203], "cannot start retried: it is restarting"],
  [[], "cannot start retried: it is restarting"],
])("judges a restarting container by its exit codes %j", async (codes, expected) => {
  expect(await start(codes)).toBe(expected);
});
