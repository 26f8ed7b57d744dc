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
const live = { a: { ...n1, capabilities: ["dashboard-proxy"] } };

it("follows a machine that joins, dies, returns and is removed", () => {
  const down = { ...n1, later: true, downSince: 77 };
  expect(changes({ live })).toEqual([["a", n1]]);
  expect(changes({ live, roster: { a: n1 } })).toEqual([]);
  expect(changes({ roster: { a: { ...n1, later: true } } })).toEqual([["a", down]]);
  expect(changes({ roster: { a: down } })).toEqual([]);
  expect(changes({ live, roster: { a: down } })).toEqual([["a", { ...n1, later: true }]]);
  expect(changes({ roster: { a: down }, member: { a: { removed: true } } })).toEqual([
    ["a", undefined],
  ]);
});

it("lists a machine of an unsupported release without inPlace", () => {
  const old = { name: n1.name, ip: n1.ip };
  expect(changes({ live: { a: old } })).toEqual([["a", old]]);
  expect(changes({ live: { a: old }, roster: { a: n1 } })).toEqual([["a", old]]);
  expect(changes({ live: { a: old }, roster: { a: old } })).toEqual([]);
  expect(changes({ live, roster: { a: old } })).toEqual([["a", n1]]);
});

it("keeps the 1,000 machines that went down last", () => {
  const all = Array.from({ length: 1_001 }, (_, i) => [`m${i}`, { ...n1, downSince: i }]);
  expect(changes({ roster: Object.fromEntries(all) })).toEqual([["m0", undefined]]);
});
