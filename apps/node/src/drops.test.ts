import { expect, it } from "vitest";
import { RecentDrops } from "./drops.js";

it("shows drops until there were none for 15 minutes, also across a restart of the count", () => {
  let minutes = 0;
  const drops = new RecentDrops(() => minutes * 60_000);
  const at = (time: number, total: number) => {
    minutes = time;
    return drops.observe(total);
  };
  expect([at(0, 0), at(1, 5), at(10, 7), at(24, 7), at(25, 7)]).toEqual([0, 5, 7, 7, 0]);
  expect([at(30, 8), at(31, 2)]).toEqual([1, 3]);
});
