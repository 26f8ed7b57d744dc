import { pino } from "pino";
import * as v from "valibot";
import { expect, it, onTestFinished, vi } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { FeedClient } from "./feed-client.js";
import { FeedOpeningSchema } from "./protocol.js";

it.each([2, 3_600])("opens a feed that managers accept with --machine-ttl=%i", async (ttl) => {
  const done = new AbortController();
  let opening: unknown;
  const open = async ({ body }) => {
    opening = body;
    done.abort();
    throw new Error("closed");
  };
  const client = new FeedClient({
    keys: registryKeys("/flotilla/"),
    machineId: "worker",
    ttlMs: () => ttl * 1_000,
    managers: async () => [{ id: "manager", open }],
    probeStore: () => Promise.reject(new Error("closed")),
  });
  await expect(
    client.follow(
      () => 0,
      () => {},
      done.signal,
    ),
  ).rejects.toThrow("aborted");
  expect(v.safeParse(FeedOpeningSchema, opening).issues).toBeUndefined();
});

/** Follows a manager that never answers, in virtual time. The store answers after `storeMs`. */
function followSilentManager(storeMs: number) {
  vi.useFakeTimers();
  onTestFinished(() => vi.useRealTimers());
  const delay = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
  const seen = { openings: 0, followsStore: false };
  const open = async ({ timeoutMs }) => {
    seen.openings++;
    await delay(timeoutMs);
    throw new Error("timed out");
  };
  const client = new FeedClient({
    keys: registryKeys("/flotilla/"),
    machineId: "worker",
    ttlMs: () => 3_000,
    managers: async () => [{ id: "manager", open }],
    probeStore: () => delay(storeMs),
    log: pino({ level: "silent" }),
  });

  void client
    .follow(() => 0, vi.fn(), new AbortController().signal)
    .then(() => {
      seen.followsStore = true;
    });
  return seen;
}

it("asks overloaded managers less often, and never follows their store", async () => {
  const seen = followSilentManager(600);
  await vi.advanceTimersByTimeAsync(600_000);
  expect(seen.followsStore).toBe(false);
  expect(seen.openings).toBeLessThan(80);
});

it("follows an idle store if a firewall hides the managers' API", async () => {
  const seen = followSilentManager(5);
  await vi.advanceTimersByTimeAsync(25_000);
  expect(seen.followsStore).toBe(false);
  await vi.advanceTimersByTimeAsync(25_000);
  expect(seen.followsStore).toBe(true);
});
