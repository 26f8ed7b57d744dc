import { expect, it } from "vitest";
import { machinesOf } from "./groups.js";

it("does not take the leader for a machine of a scheduled job", () => {
  const compose = { project: "shop", service: "report" };
  const states = [
    { name: "shop-report.timer", machine: "leader" },
    { name: "shop-report@1.service", machine: "pinned" },
  ];
  const units = states.map(({ name }) => ({ name, compose }));
  expect(machinesOf("report", { project: "shop", units, states })).toEqual(["pinned"]);
});
