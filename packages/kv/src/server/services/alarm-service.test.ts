import { expect, it } from "vitest";
import { AlarmService } from "./alarm-service.js";

/** A member with a quota of 100 bytes, which has applied `applied` and catches up to `committed`. */
function laggingMember(applied, committed) {
  const state = { ...applied };
  const proposed = [];
  const service = new AlarmService({
    memberId: 1n,
    limits: { quotaBytes: 100 },
    store: {
      alarms: { has: () => state.hasAlarm },
      get dbSizeInUse() {
        return state.bytes;
      },
    },
    readBarrier: async () => void Object.assign(state, committed),
    propose: async ({ change }) => ({ alarms: [proposed.push(change.action)] }),
  });
  return { write: () => service.ifRoom(10, async () => "written"), proposed };
}

it.each([
  ["a disarm", { hasAlarm: true, bytes: 0 }],
  ["a compaction", { hasAlarm: false, bytes: 95 }],
])("accepts a write after %s that it has not applied yet", async (_, applied) => {
  const { write, proposed } = laggingMember(applied, { hasAlarm: false, bytes: 0 });
  expect([await write(), proposed]).toEqual(["written", []]);
});

it("raises the alarm if the store is still full after it has caught up", async () => {
  const { write, proposed } = laggingMember({ hasAlarm: false, bytes: 95 }, {});
  await expect(write()).rejects.toMatchObject({ code: "no-space" });
  expect(proposed).toEqual(["activate"]);
});
