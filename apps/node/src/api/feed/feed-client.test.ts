import { PassThrough } from "node:stream";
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

/** Opens a feed at a TTL of 48 s, which then falls to 3 s, and lets a minute pass. */
async function followWhileTtlFalls({ changesPace }) {
  vi.useFakeTimers();
  onTestFinished(() => vi.useRealTimers());
  const response = new PassThrough();
  let ttlMs = 48_000;
  let pings: NodeJS.Timeout;
  const setPace = ({ pingMs }) => {
    clearInterval(pings);
    pings = setInterval(() => response.write("\n"), pingMs);
  };
  const open = async ({ body, following }) => {
    setPace(body);
    if (changesPace) following.on("data", setPace);
    ttlMs = 3_000;
    return response;
  };
  const client = new FeedClient({
    keys: registryKeys("/flotilla/"),
    machineId: "worker",
    ttlMs: () => ttlMs,
    managers: async () => [{ id: "manager", open }],
  });

  const onEnd = vi.fn();
  client.follow(() => 0, vi.fn(), new AbortController().signal).catch(onEnd);
  await vi.advanceTimersByTimeAsync(60_000);
  return { onEnd, silence: () => clearInterval(pings) };
}

it("leaves a silent manager within the present TTL, and not that of the opening", async () => {
  const { onEnd, silence } = await followWhileTtlFalls({ changesPace: true });
  expect(onEnd).not.toHaveBeenCalled();
  silence();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(onEnd).toHaveBeenCalledWith(new Error("the manager is silent"));
});

it("ends a feed whose manager keeps a pace that has become too slow", async () => {
  const { onEnd } = await followWhileTtlFalls({ changesPace: false });
  expect(onEnd).toHaveBeenCalledWith(new Error("the manager is silent"));
});
