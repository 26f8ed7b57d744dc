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
    message: "cannot update the cluster: n2 runs a release before 0.7.0",
    hint: expect.stringContaining("first update to 0.7.0"),
  });
  expect(updates.publish).not.toHaveBeenCalled();
});
