import { KvError } from "@flotilla/kv";
import { expect, it } from "vitest";
import { RefusedWrites } from "./refused-writes.js";

function tracker() {
  const clock = { now: 0 };
  const refused = new RefusedWrites(() => clock.now);
  const write = (key, code?) =>
    refused
      .observe(() => key, code ? Promise.reject(new KvError(code)) : Promise.resolve())
      .catch(() => undefined);
  return { clock, write, keys: () => refused.list().map(({ key }) => key) };
}

it("lists a write from its second refusal until it succeeds", async () => {
  const { write, keys } = tracker();
  await write("a", "no-space");
  expect(keys()).toEqual([]);
  await write("a", "no-space");
  await write("b");
  expect(keys()).toEqual(["a"]);
  await write("a");
  expect(keys()).toEqual([]);
});

it("ignores outages, and forgets a write that is no longer retried", async () => {
  const { clock, write, keys } = tracker();
  for (const now of [0, 5_000]) {
    clock.now = now;
    await write("outage", "no-leader");
    await write("denied", "permission-denied");
  }
  clock.now = 20_000;
  expect(keys()).toEqual(["denied"]);
  clock.now = 40_000;
  expect(keys()).toEqual([]);
});
