import { expect, it, vi } from "vitest";
import { apply } from "./apply.js";

it("publishes nothing to a cluster that has a machine before 0.7.0", async () => {
  const updates = { status: async () => ({ machines: [], releases: [] }), publish: vi.fn() };
  const machines = async () => [
    { name: "n1", capabilities: ["dashboard-proxy", "updates"] },
    { name: "n2", capabilities: ["data-map", "updates"] },
  ];
  await expect(apply({ api: { updates, machines } }, {}, {})).rejects.toMatchObject({
    code: "update-conflict",
    message: "cannot update Flotilla: n2 runs a release before 0.7.0",
    hint: expect.stringContaining("first update to 0.7.0"),
  });
  expect(updates.publish).not.toHaveBeenCalled();
});

/** Applies an update to n1, which is up, and n2, which is down. It ends at the first step after the checks. */
function applyWith(up: string, down: string): Promise<void> {
  const states = [
    { name: "n1", state: "idle", version: up },
    { name: "n2", state: "down", version: down },
  ];
  const updates = { status: async () => ({ machines: states, releases: [] }) };
  const n1 = {
    capabilities: ["dashboard-proxy"],
    get architecture() {
      throw new Error("passed");
    },
  };
  return apply({ api: { updates, machines: async () => [n1] } }, {}, {});
}

it("refuses while a machine is down that last ran a release before 0.7.0", async () => {
  await expect(applyWith("0.7.0", "0.6.0+0123456789ab")).rejects.toMatchObject({
    code: "update-conflict",
    message: "cannot update Flotilla: n2 is down, and last ran a release before 0.7.0",
    hint: expect.stringContaining("flotilla machine remove n2"),
  });
});

it.each([
  ["0.7.0", "0.7.0+0123456789ab"],
  ["0.7.0", ""],
  ["0.2.0", "0.2.0"],
])("accepts a running machine with %j and a down one with %j", async (up, down) => {
  await expect(applyWith(up, down)).rejects.toThrow("passed");
});
