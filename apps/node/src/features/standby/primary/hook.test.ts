import { expect, it, vi } from "vitest";
import { steadyNow } from "../state.js";
import { LeaseHook } from "./hook.js";

const UNIT = "db.service";

/** A new flotillad has adopted a unit, whose fence is `leftMs` from its deadline. */
function adopt(leftMs: number) {
  const volume = new Map([["data", { value: { machine: "m1", standby: {} } }]]);
  const context = { machineId: "m1", view: { records: { volume } } };
  const hook = new LeaseHook(context, () => steadyNow() + 600_000);
  const [fence, relaunch] = [vi.fn(), vi.fn()];
  hook.start({
    supervisor: {
      list: () => [{ name: UNIT, mainPid: 7, active: "active" }],
      content: () => "[Container]\nImage=localhost/db\nVolume=data:/data\n",
    },
    fences: { fenced: () => [UNIT], inheritedFence: () => performance.now() + leftMs, fence },
    relaunch,
  });
  return { hook, fence, relaunch };
}

it("starts a unit again that the helper killed just before the lease was renewed", async () => {
  const { hook, relaunch } = adopt(-1);
  hook.renew();
  await hook.release(UNIT);
  hook.renew();
  expect(relaunch.mock.calls).toEqual([[[UNIT]]]);
});

it("extends an inherited deadline that has not passed, and leaves a later exit alone", async () => {
  const { hook, fence, relaunch } = adopt(300_000);
  hook.renew();
  expect(fence.mock.calls).toEqual([[UNIT, expect.any(Number)]]);
  await hook.release(UNIT);
  hook.renew();
  expect(relaunch).not.toHaveBeenCalled();
});
