import { setImmediate } from "node:timers/promises";
import { expect, it } from "vitest";
import { awaitContainers } from "./await-containers.js";
import { StepMemory } from "./step-run.js";

/** Returns the state of a restarting container, and a function that judges it. */
function restarting(until: string, exitCode: () => number | undefined, between = "restarting") {
  const name = "shop-typo@1.service";
  const state = { restarts: 0, mainPid: 0, changedAt: 0 };
  const containers = [
    {
      get status() {
        return state.restarts === 1 ? between : "restarting";
      },
      machine: "m1",
      state,
    },
  ];
  const unit = { name, service: "typo", shown: "typo-1", containers };
  const run = {
    project: "shop",
    task: { deadlineMs: 300_000 },
    memory: new StepMemory(0),
    nowMs: 0,
    reader: { unit: () => unit },
    effects: { exitCode: async () => exitCode() },
    origin: { deployment: "shop/1" },
    view: {
      units: new Map(),
      states: new Map(),
      desired: new Map(),
      schedule: new Map(),
      records: { deployment: new Map() },
    },
  };
  const look = () => awaitContainers({ type: "await", until, units: [name] }, run);
  return { state, unit, run, look };
}

/** Awaits a container that keeps restarting. Its machine gives these exit codes, and then none. */
async function outcome(until: string, answers: (number | undefined)[], between?: string) {
  const { state, look } = restarting(until, () => answers.shift(), between);
  for (state.restarts = 0; look().type === "wait" && state.restarts < 10; state.restarts++) {
    await setImmediate();
    if (look().type !== "wait") break;
  }
  const { type, failure } = look();
  return failure?.message ?? type;
}

const CANNOT_RUN = "cannot start typo: typo-1 cannot run its command";

// A container has no exit code while it starts again.
it.each([
  ["ready", [undefined, 203], CANNOT_RUN],
  ["ready", [226], CANNOT_RUN],
  ["ready", [1, 255], "wait"],
  ["started", [undefined, 5], "next"],
  ["started", [], CANNOT_RUN],
])("waits until %s for a container with the exit codes %j", async (until, answers, expected) => {
  expect(await outcome(until, answers)).toBe(expected);
});

it("does not take the stop between two failed preparations for a start", async () => {
  expect(await outcome("started", [], "exited")).toBe(CANNOT_RUN);
});

it.each([
  ["ready", 226, "fail"],
  ["started", 5, "next"],
])("waits until %s for the exit code %i of a restart that had begun", async (until, code, type) => {
  const answers = [undefined, code];
  const { state, look } = restarting(until, () => answers.shift());
  if (until === "ready") look();

  state.restarts = 1;
  look();
  await setImmediate();
  expect(look().type).toBe("wait");

  state.changedAt++;
  look();
  await setImmediate();
  expect(look().type).toBe(type);
});

it.each([
  [{ action: "up" }, undefined, ", or raise --wait-timeout of up"],
  [{ action: "up" }, true, ", or raise --deadline of deploy"],
  [{ action: "up", updates: [] }, undefined, ""],
  [{ action: "start" }, undefined, ""],
  [{ action: "restart" }, undefined, ""],
  [{ action: "rollback" }, true, ""],
])("advises a longer time limit only for an up: %j", (value, folder, advice) => {
  const { unit, run, look } = restarting("ready", () => undefined);
  unit.folder = folder;
  run.view.records.deployment.set("shop/1", { value });
  run.nowMs = 300_001;

  expect(look().failure).toMatchObject({
    code: "timeout",
    hint: `the cluster keeps trying; see flotilla compose -p shop ps${advice}`,
  });
});
