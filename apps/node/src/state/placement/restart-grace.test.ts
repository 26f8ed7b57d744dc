import { expect, it } from "vitest";
import { RestartGrace } from "./restart-grace.js";

/** A daemon's first listing is at revision 100. The unit `db` was placed on `late` at revision 20. */
function restart(listed: Record<string, number>, bootIds: Record<string, string> = {}) {
  let now = 0;
  let notify = (): void => undefined;
  const view = {
    listed: true,
    revision: 100,
    machines: new Map(),
    records: { member: new Map() },
    schedule: new Map([["db", { value: { machine: "late" }, modRevision: 20 }]]),
    onChange(listener) {
      notify = listener;
      return () => undefined;
    },
  };
  const grace = new RestartGrace(view, { graceMs: 60_000, ttlMs: 3_000, now: () => now });
  const at = (ms: number, machines: Record<string, number>, answers?: string): boolean => {
    now = ms;
    view.machines = new Map(
      Object.entries(machines).map(([id, modRevision]) => [
        id,
        { modRevision, value: { bootId: bootIds[id] } },
      ]),
    );
    notify();
    if (answers) grace.noteAlive(answers);
    return grace.tieOf("db") !== undefined;
  };
  at(0, listed);
  return at;
}

it("holds a unit from the expiry of stale records until the grace period ends", () => {
  const isHeldAt = restart({ self: 99, late: 10, later: 5 });
  expect(isHeldAt(3_000, { self: 99, later: 5 })).toBe(true);
  expect(isHeldAt(59_000, { self: 99 })).toBe(true);
  expect(isHeldAt(60_000, { self: 99 })).toBe(false);
});

it("does not hold it if only this daemon has restarted", () => {
  expect(restart({ self: 99, late: 10, steady: 5 })(10, { self: 99, steady: 5 }, "steady")).toBe(
    false,
  );
});

it("does not hold it for a machine that fails after it was seen alive", () => {
  const returned = restart({ self: 99, late: 10 });
  returned(1_000, { self: 99, late: 101 });
  expect(returned(2_000, { self: 99 })).toBe(false);
  const answered = restart({ self: 99, late: 10 });
  answered(10, { self: 99, late: 10 }, "late");
  expect(answered(3_000, { self: 99 })).toBe(false);
  const stayed = restart({ self: 99, late: 10 });
  stayed(40_000, { self: 99, late: 10 });
  expect(stayed(43_000, { self: 99 })).toBe(false);
});

it("keeps a witness that rewrites its record, but not one that restarts", () => {
  const bootIds = { steady: "first" };
  const isHeldAt = restart({ self: 99, late: 10, steady: 5 }, bootIds);
  expect(isHeldAt(3_000, { self: 99, steady: 101 })).toBe(false);
  bootIds.steady = "second";
  expect(isHeldAt(4_000, { self: 99, steady: 102 })).toBe(true);
});
