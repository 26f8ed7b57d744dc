import { expect, it } from "vitest";
import { checkAddresses, checkDemotion, roleForToken, uniqueName } from "./admission.js";
import { areSettled, nextChange } from "./next-change.js";
import { isWanted, type Seat } from "./seats.js";

function record(name, role = "manager", ip = "10.0.0.1") {
  const urls = { api: `https://${ip}:1`, peerUrl: `https://${ip}:2`, clientUrl: `https://${ip}:3` };
  return { name, role, keyFingerprint: "", ip, ...urls, joinedAt: 0 };
}

function seat(id: number, voter: boolean, role = "manager"): Seat {
  return {
    id: BigInt(id),
    voter,
    started: true,
    machine: { id: `m${id}`, record: record(`n${id}`, role) },
  };
}

/** Applies changes until there is none. Returns the seats, and the number of voters after each step. */
function settle(start: Seat[], up: bigint[], leader = 1n) {
  let seats = start;
  const counts: number[] = [];
  for (let step = 0; step < 20; step++) {
    const change = nextChange({ seats, leader, inSync: new Set(up), runningManagers: new Set() });
    if (change === undefined) return { seats, counts };
    if (change.type === "transfer") leader = change.to;
    else if (change.type === "remove") seats = seats.filter(({ id }) => id !== change.id);
    else {
      const { promote, demote } = change;
      seats = seats.map((each) => ({
        ...each,
        voter: promote.includes(each.id) || (each.voter && !demote.includes(each.id)),
      }));
    }
    const voters = seats.filter(({ voter }) => voter).map(({ id }) => id);
    expect(voters).toContain(leader);
    expect(voters.filter((id) => up.includes(id)).length * 2).toBeGreaterThan(voters.length);
    counts.push(voters.length);
  }
  throw new Error("the membership does not settle");
}

it("calls only those seats settled that need no change, whoever leads or has caught up", () => {
  const kinds = [true, false].flatMap((voter) =>
    ["manager", "worker"].map((role) => [voter, role]),
  );
  const tables = (size) =>
    size === 0
      ? [[]]
      : tables(size - 1).flatMap((seats) => kinds.map((kind) => [...seats, seat(size, ...kind)]));
  const settled = [1, 2, 3, 4].flatMap(tables).filter(areSettled);
  expect(settled.map((seats) => seats.length)).toEqual([1, 3, 4]);

  for (const seats of settled) {
    for (let up = 1; up <= seats.length; up++) {
      const inSync = new Set(seats.slice(0, up).map(({ id }) => id));
      expect(nextChange({ seats, leader: 1n, inSync, runningManagers: new Set() })).toBeUndefined();
    }
  }
});

it("goes between one voter and three in a single step", () => {
  const joining = [seat(1, true), seat(2, false), seat(3, false)];
  expect(settle(joining, [1n, 2n]).counts).toEqual([]);
  expect(settle(joining, [1n, 2n, 3n]).counts).toEqual([3]);
  expect(settle([seat(1, true), seat(2, true), seat(3, true, "worker")], [1n, 2n]).counts).toEqual([
    1, 1,
  ]);
});

it("keeps the quorum and ends without two voters, from every state of up to four members", () => {
  let settled = 0;
  for (let size = 1; size <= 4; size++) {
    for (let bits = 0; bits < 8 ** size; bits++) {
      const has = (i, bit) => ((bits >> (3 * i + bit)) & 1) === 1;
      const seats = Array.from({ length: size }, (_, i) =>
        seat(i + 1, has(i, 0), has(i, 1) ? "manager" : "worker"),
      );
      const up = seats.filter((_, i) => has(i, 2)).map(({ id }) => id);
      const voters = seats.filter(({ voter }) => voter);
      const hasQuorum = voters.filter(({ id }) => up.includes(id)).length * 2 > voters.length;
      if (!has(0, 0) || !has(0, 2) || !hasQuorum) continue;
      const end = settle(seats, up).seats;
      // If a manager is down, the change may have to wait for it.
      const managers = seats.filter(isWanted);
      if (managers.length === 0 || managers.some(({ id }) => !up.includes(id))) continue;
      expect(end.map(({ id }) => id)).toEqual(managers.map(({ id }) => id));
      expect(end.filter(({ voter }) => voter)).toHaveLength(
        managers.length === 2 ? 1 : managers.length,
      );
      settled++;
    }
  }
  expect(settled).toBeGreaterThan(100);
});

it("refuses a demotion that would leave no quorum", () => {
  const seats = [1, 2, 3, 4, 5].map((id) => seat(id, true));
  const running = new Set(["m1", "m2", "m3"]);
  expect(() => checkDemotion("m3", record("n3"), seats, running)).toThrow(/cannot do without n3/);
  expect(() => checkDemotion("m5", record("n5"), seats, running)).not.toThrow();
});

it("gives the place of a manager that never started to a later machine", () => {
  const members = new Map([1, 2, 3].map((id) => [`m${id}`, record(`n${id}`)]));
  const seats = [seat(1, true), seat(2, false)];
  expect(roleForToken("auto", { members, seats, now: 1_000 })).toBe("worker");
  expect(roleForToken("auto", { members, seats, now: 61_000 })).toBe("manager");
  expect(roleForToken("auto", { members, seats: [...seats, seat(3, false)], now: 61_000 })).toBe(
    "worker",
  );
});

it("numbers equal host names", () => {
  const members = new Map([
    ["a", record("host")],
    ["b", record("host-2")],
    ["c", { ...record("host-3"), removed: true }],
  ]);
  expect(uniqueName(members, "host", true)).toBe("host-3");
});

it("certifies another machine's address only for a request from there", () => {
  const members = new Map([["a", record("n1")]]);
  const addresses = { ...record("n2", "worker", "10.0.0.2"), api: "https://10.0.0.1:9" };
  const from = (source) => () => checkAddresses(members, "b", addresses, (host) => host === source);
  expect(from("10.0.0.2")).toThrow("10.0.0.1 is the address of machine n1");
  expect(from("10.0.0.1")).not.toThrow();
});
