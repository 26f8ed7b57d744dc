import { expect, test } from "vitest";
import type { Backend } from "../../server/backend.js";
import { SpaceCheck } from "./space-check.js";

test("the alarm is cleared after six consecutive checks find free space", () => {
  const sizes = [95, 50, 50, 95, 50, 50, 50, 50, 50, 50];
  let looks = 0;
  const lifted: number[] = [];
  const backend = {
    memberId: 1n,
    limits: { quotaBytes: 100 },
    store: {
      get dbSizeInUse() {
        return sizes[looks++];
      },
      alarms: { has: () => true },
    },
    alarms: {
      change: async () => {
        lifted.push(looks);
      },
    },
  };
  const check = new SpaceCheck(backend as unknown as Backend);
  check.stop();
  for (const _ of sizes) check.check();
  expect(lifted).toEqual([10]);
});
