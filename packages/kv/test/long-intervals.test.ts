import { expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import { startMember } from "../src/index.js";

const MONTH_MS = 30 * 24 * 3_600_000;

test("intervals above the timer limit are clamped instead of overflowing to 1 ms", async () => {
  const warned: string[] = [];
  const onWarning = ({ name }: Error): unknown => warned.push(name);
  process.on("warning", onWarning);
  try {
    await using member = await startMember({
      leaseCheckpointMs: MONTH_MS,
      corruptCheckMs: MONTH_MS,
      watchProgressMs: MONTH_MS,
    });
    await member.ready();
    await using kv = connect({ endpoints: member.clientUrls, timeoutMs: MONTH_MS });
    const { id } = await kv.leaseGrant(60);
    expect(await kv.leaseKeepAlive(id)).toBe(60);
    const ending = new AbortController();
    const watch = kv.watch("a", { progressNotify: true, signal: ending.signal });
    const next = watch[Symbol.asyncIterator]().next();
    next.catch(() => {});
    const early = new Promise((resolve) => setTimeout(resolve, 200, "nothing"));
    expect(await Promise.race([next, early])).toBe("nothing");
    ending.abort();
  } finally {
    process.off("warning", onWarning);
  }
  // What Node says of each timer that it cuts to a millisecond.
  expect(warned).not.toContain("TimeoutOverflowWarning");
});
