import { expect, it, onTestFinished, vi } from "vitest";
import { KvError } from "../api/errors.js";
import { Caller } from "./caller.js";

it("remembers that all servers are slow, instead of repeating each renewal", async () => {
  const clock = vi.spyOn(performance, "now").mockReturnValue(1);
  onTestFinished(() => clock.mockRestore());

  // No connection is made, because the call below ignores its channel, and no probe becomes due.
  const caller = new Caller(["127.0.0.1:1", "127.0.0.1:2"], {
    timeoutMs: 60_000,
    requireLeader: false,
  });
  onTestFinished(() => caller.close());

  async function attemptsOfRenewal(): Promise<number> {
    let attempts = 0;
    await caller.run({ idempotent: true, attemptMs: 400 }, async (_, { timeoutMs }) => {
      attempts++;
      if (timeoutMs >= 900) return;
      throw {
        error: new KvError("timeout"),
        unexecuted: true,
        endpointDown: true,
        permanent: false,
      };
    });
    return attempts;
  }

  expect([await attemptsOfRenewal(), await attemptsOfRenewal()]).toEqual([5, 1]);
});

it("gives the probes of a write more time once all servers have missed one", async () => {
  vi.spyOn(performance, "now").mockReturnValue(1_000);
  const caller = new Caller(["127.0.0.1:1", "127.0.0.1:2"], {
    timeoutMs: 60_000,
    requireLeader: false,
  });
  onTestFinished(() => caller.close());

  const limits = [];
  for (const { channel } of caller.endpoints.all) {
    vi.spyOn(channel, "unary").mockImplementation(async (_path, _request, { timeoutMs }) => {
      if (limits.push(timeoutMs) > 2) return;
      throw { error: new KvError("timeout"), endpointDown: true, permanent: false };
    });
  }

  await caller.run({ idempotent: false }, async () => {});
  expect(limits).toEqual([700, 700, 1_400]);
});

it("keeps sticky calls on one server until that one fails", async () => {
  vi.spyOn(performance, "now").mockReturnValue(1);
  const caller = new Caller(["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"], {
    timeoutMs: 60_000,
    requireLeader: false,
  });
  onTestFinished(() => caller.close());

  const serverOfCall = (down?: string) =>
    caller.run({ idempotent: true, sticky: true, attemptMs: 400 }, async ({ address }) => {
      if (address !== down) return address;
      const error = new KvError("timeout");
      throw { error, unexecuted: true, endpointDown: true, permanent: false };
    });

  const first = await serverOfCall();
  expect(await serverOfCall()).toBe(first);

  const second = await serverOfCall(first);
  expect(second).not.toBe(first);
  expect(await serverOfCall()).toBe(second);
});
