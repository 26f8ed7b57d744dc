import { expect, it, vi } from "vitest";
import { CLAIM, withAgent } from "../../../test/support/fenced-agent.js";
import { MACHINE, pass, stored } from "../../../test/support/lease-world.js";

/** Each makes a change of the TTL begin within a few messages, and returns the TTL at its end. */
const CHANGES = {
  async "growth for the cluster's size"({ link }) {
    link.delayMs = () => 40;
    link.size = 30;
    return 12;
  },
  async "growth for a late heartbeat"({ link }) {
    link.delayMs = (call) => (call === "leaseKeepAlive" ? 500 : 40);
    return 6;
  },
  async shrink({ link }) {
    link.size = 8;
    await pass(2);
    link.size = 3;
    await pass(59);
    link.delayMs = () => 40;
    return 3;
  },
};

/**
 * Lets `delivered` messages of a change arrive, and then loses all in these directions. A machine learns
 * only from messages, so that covers each instant. Resolves to whether the change was over by then.
 */
async function partitionAfter(machine, change, delivered, directions) {
  const { link, presence, isRunning } = machine;
  const endTtl = await CHANGES[change](machine);
  expect(presence.ttlSeconds).not.toBe(endTtl);

  let messages = 0;
  let wasOver = false;
  link.isLost = (call, direction) => {
    const isCut = ++messages > delivered;
    // The old lease is revoked last.
    wasOver ||= !isCut && call === "leaseRevoke" && direction === "answer";
    // If heartbeats still arrived, no lease would expire.
    return isCut && (directions === "all" || direction === "answer" || call === "leaseKeepAlive");
  };
  while (messages <= delivered) await pass(0.05);
  expect(isRunning("db.service")).toBe(true);

  // The helper's deadline is before the end of the validity, too.
  const instant = `after ${delivered} messages`;
  while (presence.validMs > 1) {
    await vi.advanceTimersByTimeAsync(Math.min(250, presence.validMs - 1));
    if (presence.validMs <= 500) expect(isRunning("db.service"), instant).toBe(false);
  }
  expect(await stored(MACHINE), instant).not.toBeNull();
  expect(await stored(CLAIM), instant).not.toBeNull();
  expect(isRunning("web.service")).toBe(true);
  return wasOver;
}

const CASES = Object.keys(CHANGES).flatMap((change) => [
  [change, "all"],
  [change, "answers and heartbeats"],
]);

it.each(CASES)(
  "stops a fenced unit before its keys expire, at each instant of a %s, if %s are lost",
  async (change, directions) => {
    let delivered = 0;
    const partition = (machine) => partitionAfter(machine, change, delivered, directions);
    while (!(await withAgent(partition))) expect(++delivered).toBeLessThan(100);
    expect(delivered).toBeGreaterThan(10);
  },
  120_000,
);
