import { expect, it } from "vitest";
import { rosterChanges } from "./roster-controller.js";

const mapOf = (records) => new Map(Object.entries(records).map(([id, value]) => [id, { value }]));
const changes = ({ live = {}, roster = {}, member = {} }) =>
  rosterChanges(
    {
      machines: mapOf(live),
      records: { roster: mapOf(roster), member: mapOf(member) },
      isUnreadable: () => false,
    },
    77,
  );
const n1 = { name: "n1", ip: "10.0.0.1", inPlace: true };

it("follows a machine that joins, dies, returns and is removed", () => {
  const down = { ...n1, later: true, downSince: 77 };
  expect(changes({ live: { a: n1 } })).toEqual([["a", n1]]);
  expect(changes({ live: { a: n1 }, roster: { a: n1 } })).toEqual([]);
  expect(changes({ roster: { a: { ...n1, later: true } } })).toEqual([["a", down]]);
  expect(changes({ roster: { a: down } })).toEqual([]);
  expect(changes({ live: { a: n1 }, roster: { a: down } })).toEqual([
    ["a", { ...n1, later: true }],
  ]);
  expect(changes({ roster: { a: down }, member: { a: { removed: true } } })).toEqual([
    ["a", undefined],
  ]);
});

it("keeps the 1,000 machines that went down last", () => {
  const all = Array.from({ length: 1_001 }, (_, i) => [`m${i}`, { ...n1, downSince: i }]);
  expect(changes({ roster: Object.fromEntries(all) })).toEqual([["m0", undefined]]);
});
