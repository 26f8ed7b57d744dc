import { expect, it, vi } from "vitest";
import { ClientError } from "./errors.js";
import { followRun } from "./follow-run.js";

const CREATED = { type: "created", unit: "job.service" };
const ATTACHED = { type: "attached", machine: "m1" };
const DATA = { type: "data", stream: "stdout", data: "" };

/** Returns a request that reports these events, and then loses its connection. */
const breaksAfter =
  (...events) =>
  async ({ onProgress }) => {
    for (const event of events) await onProgress(event);
    throw new ClientError("unreachable", "the connection was lost");
  };

it("continues after the output that has arrived, and returns the real result", async () => {
  const reattach = vi.fn(async () => ({ exitCode: 7 }));
  const start = breaksAfter(CREATED, ATTACHED, DATA, DATA);
  expect(await followRun({ remove: true }, {}, { start, reattach })).toEqual({ exitCode: 7 });
  expect(reattach.mock.calls[0].slice(0, 2)).toEqual([
    "job.service",
    { received: 2, remove: true },
  ]);
});

it("says that the result is unknown if the run is gone", async () => {
  const reattach = () => Promise.reject(new ClientError("failed", "its machine is down"));
  const running = followRun({}, {}, { start: breaksAfter(CREATED, ATTACHED), reattach });
  await expect(running).rejects.toThrow("cannot get its result: its machine is down");
});
