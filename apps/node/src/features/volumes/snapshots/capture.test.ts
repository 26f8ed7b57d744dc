import { expect, it, vi } from "vitest";
import { Capturer } from "./capture.js";

const calls = vi.hoisted(() => [] as string[]);
vi.mock("./freezer.js", () => ({
  cgroupOf: async () => "cgroup",
  freezeCgroups: async () => async () => {},
  snapshotFrozen: async (cgroups) => calls.push(cgroups.length > 0 ? "freeze" : "snapshot"),
}));

it.each([
  [
    ["a", "b"],
    ["sync", "freeze"],
  ],
  [["a"], ["snapshot"]],
])("flushes the pool first if it freezes units: %j", async (names, expected) => {
  calls.length = 0;
  const pool = {
    reserve() {},
    holds: () => true,
    directoryOf() {},
    subvolumeOf() {},
    pathOf() {},
    btrfs: async (_, verb) => calls.push(verb),
  };
  const capturer = new Capturer(pool, { usersOf: () => ["db.service"] }, () => 1);
  await capturer.capture(
    names.map((name) => ({ name, id: "" })),
    "user",
  );
  expect(calls).toEqual(expected);
});

it("accepts a freeze during which a unit exited, but not one during which a unit started", async () => {
  const pids = { "db.service": 1, "job.service": 2 };
  const capturer = new Capturer({}, {}, (unit) => pids[unit]);
  const first = await capturer.freeze(() => Object.keys(pids));
  pids["job.service"] = 0;
  await first.thaw();
  const second = await capturer.freeze(() => Object.keys(pids));
  pids["job.service"] = 3;
  await expect(second.thaw()).rejects.toThrow("a container started meanwhile");
});

it("captures other units' volumes during a freeze, but not those of the frozen ones", async () => {
  const pool = {
    reserve() {},
    holds: () => true,
    directoryOf() {},
    subvolumeOf() {},
    pathOf() {},
    btrfs() {},
  };
  const capturer = new Capturer(pool, { usersOf: ({ id }) => [id] }, () => 1);
  const captured = [];
  const capture = (id) =>
    capturer
      .capture(
        [
          { name: "a", id },
          { name: "b", id },
        ],
        "standby",
      )
      .then(() => captured.push(id));
  const frozen = await capturer.freeze(() => ["shop.service"]);
  const both = [capture("shop.service"), capture("blog.service")];
  await vi.waitFor(() => expect(captured).toEqual(["blog.service"]));
  await frozen.thaw();
  await Promise.all(both);
  expect(captured).toEqual(["blog.service", "shop.service"]);
});
