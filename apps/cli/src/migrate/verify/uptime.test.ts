import { expect, it } from "vitest";
import { Uptime } from "./uptime.js";

it("accepts a container only once the same process has stayed up", () => {
  const uptime = new Uptime(true);
  for (const pid of [1, 2, 3]) {
    expect(uptime.check({ isRunning: true, pid }, pid * 10_000)).toContain("stayed up");
  }
  expect(uptime.check({ isRunning: true, pid: 3 }, 35_000)).toBeUndefined();
});

it("lets a job finish, but not a service", () => {
  const finished = { isRunning: false, hasSucceeded: true, pid: 0 };
  expect(new Uptime(false).check(finished, 0)).toBeUndefined();
  expect(new Uptime(true).check(finished, 0)).toBe("it does not run");
});
