import { expect, it } from "vitest";
import { usage } from "./usage.js";

const report = (name, { units }) => ({ machine: name, name, units });

it("computes CPU usage between two samples, including across a restart", () => {
  const look = (at: number, cpuUsec: number, restarted: number) => ({
    at,
    silent: [],
    reports: [
      report("n1", {
        units: [
          { unit: "a.service", active: "active", cpuUsec },
          { unit: "b.service", active: "active", cpuUsec: restarted },
        ],
      }),
    ],
  });
  const rows = usage(look(0, 1_000_000, 9_000_000), look(1_000, 1_500_000, 250_000));
  expect(rows).toMatchObject([
    { unit: "a.service", cpuPercent: 50 },
    { unit: "b.service", cpuPercent: 25 },
  ]);
});
