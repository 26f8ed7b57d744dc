import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Sessions } from "../machine/sessions.js";
import { SESSION_MS, SILENCE_MS_MAX } from "../protocol.js";
import { Lockstep } from "./lockstep.js";

const MACHINES = ["m1", "m2"];

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Opens real sessions on two machines. `delays` has the milliseconds that requests take to reach m2. */
function start(delays = {}) {
  const record = {
    state: "taking",
    parts: MACHINES.map((machine) => ({ name: machine, machine })),
  };
  const view = {
    connected: true,
    machines: new Map(MACHINES.map((name) => [name, { value: { name } }])),
    records: {
      checkpoint: new Map([["id", { value: record }]]),
      member: new Map(),
      roster: new Map(),
    },
  };
  const parts = {
    view,
    disk: { space: { measure: async () => ({}) } },
    writerStops: { block: () => undefined },
    closing: new AbortController().signal,
  };
  const sessions = new Map(
    MACHINES.map((machineId) => [machineId, new Sessions({ ...parts, machineId })]),
  );
  async function ask(machine, operation, ...request) {
    const ms = machine === "m2" && delays[operation];
    if (ms) await new Promise((resolve) => setTimeout(resolve, ms));
    return sessions.get(machine).run(operation, ...request);
  }
  const leader = new Lockstep({ view, ask, log: { info: () => {} } }, "id", record);
  const isOpen = (machine) =>
    sessions
      .get(machine)
      .run("renew", "id", record)
      .then(Boolean, () => false);
  return { view, record, leader, isOpen, opened: leader.open() };
}

it.for(["prepare", "renew"])("waits for a machine that takes a minute to %s", async (operation) => {
  const { leader, opened, isOpen } = start({ [operation]: 60_000 });
  await Promise.all([opened, vi.advanceTimersByTimeAsync(300_000)]);
  expect([leader.signal.reason, await isOpen("m1"), await isOpen("m2")]).toEqual([
    undefined,
    true,
    true,
  ]);
});

it("gives up on a silent machine as soon as it counts as down", async () => {
  const { leader, view } = start({ renew: 60_000 });
  await vi.advanceTimersByTimeAsync(5_000);
  view.machines.delete("m2");
  await vi.advanceTimersByTimeAsync(2_000);
  expect(leader.signal.reason.message).toContain("is down or does not answer");
});

it.for([
  ["the store is lost", SESSION_MS, ({ view }) => Object.assign(view, { connected: false })],
  [
    "the attempt is discarded",
    SESSION_MS,
    ({ record }) => Object.assign(record, { state: "discarded" }),
  ],
  ["the silence lasts", SILENCE_MS_MAX, () => {}],
])("ends the session of a silent leader if %s", async ([, ms, happen]) => {
  const world = start();
  await world.opened;
  world.leader[Symbol.dispose]();
  happen(world);
  await vi.advanceTimersByTimeAsync(ms - 1);
  expect(await world.isOpen("m1")).toBe(true);
  await vi.advanceTimersByTimeAsync(1);
  expect(await world.isOpen("m2")).toBe(false);
});
