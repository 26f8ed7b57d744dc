import type { StoreMemberInfo, StoreStatus } from "@flotilla/kv";
import { pino } from "pino";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { logChanges } from "./member-log.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const member = (id: bigint, learner = false): StoreMemberInfo => ({
  id,
  name: `m${id}`,
  peerUrls: [`http://h:${id}`],
  clientUrls: [],
  learner,
});

test("logs each leader and membership change once", () => {
  const lines: string[] = [];
  const log = pino({ base: null }, { write: (line) => void lines.push(line) });
  let status: StoreStatus = {
    leader: 10n,
    isLeader: false,
    raftTerm: 2,
    raftIndex: 1,
    raftAppliedIndex: 1,
    revision: 1,
    dbSize: 0,
    members: [member(10n), member(11n)],
    alarms: [],
    diskFull: false,
  };
  const stop = logChanges({ status: () => status }, log);
  const logs = (change: Partial<StoreStatus>): readonly object[] => {
    status = { ...status, ...change };
    vi.advanceTimersByTime(5_000);
    return lines.splice(0).map((line) => JSON.parse(line));
  };
  const [info, warn] = [30, 40];
  expect(logs({})).toMatchObject([{ level: info, msg: "elected leader", leader: "a", term: 2 }]);
  expect(logs({ leader: 0n })).toMatchObject([
    { level: warn, leader: "a", msg: expect.stringMatching(/^lost leader/) },
  ]);
  expect(logs({ leader: 11n, raftTerm: 3 })).toMatchObject([{ leader: "b", term: 3 }]);
  expect(logs({ leader: 10n })).toMatchObject([{ from: "b", to: "a", msg: "changed leader" }]);
  expect(logs({ members: [member(10n), member(12n, true)] })).toMatchObject([
    { level: info, msg: "added member", "member-id": "c", learner: true },
    { level: warn, msg: "removed member", "member-id": "b", name: "m11" },
  ]);
  expect(logs({ members: [member(10n), member(12n)] })).toMatchObject([{ msg: "promoted member" }]);
  const alarms = [{ member: 10n, type: "no-space" }] as const;
  const raised = { level: 50, msg: "alarm raised", member: "a", type: "no-space" };
  expect(logs({ alarms })).toMatchObject([raised]);
  expect(logs({ alarms: [] })).toMatchObject([{ level: info, msg: "alarm disarmed" }]);
  expect(logs({ diskFull: true })).toMatchObject([
    { level: 50, msg: expect.stringContaining("is full") },
  ]);
  expect(logs({ diskFull: false })).toMatchObject([{ level: info }]);
  stop();
  expect(logs({ leader: 0n })).toEqual([]);
});
