import * as v from "valibot";
import { expect, it } from "vitest";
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
    ttlMs: ttl * 1_000,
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
