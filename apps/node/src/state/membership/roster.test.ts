import { expect, it } from "vitest";
import { downMachines } from "./roster.js";

it.for([
  ["has just joined", 0, undefined, true],
  ["has joined, and never started", 600_000, undefined, undefined],
  ["has just joined, and was up", 0, { downSince: 1 }, undefined],
])("tells whether a machine that %s is joining", ([, ageMs, listed, joining]) => {
  const member = new Map([["a", { value: { name: "n2", joinedAt: Date.now() - ageMs } }]]);
  const roster = new Map(listed ? [["a", { value: listed }]] : []);
  const view = { machines: new Map(), records: { member, roster }, isUnreadable: () => false };
  expect(downMachines(view).map((machine) => machine.joining)).toEqual([joining]);
});
