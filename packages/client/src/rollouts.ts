import { setTimeout as sleep } from "node:timers/promises";
import type { RolloutInfo } from "./api/rollouts.js";
import { ClientError } from "./errors.js";
import { resumed } from "./resumed.js";

/** The interval between reads, in milliseconds. The first ones come sooner, for short rollouts. */
const POLL_MS = 500;
const QUICK_MS = 100;
const QUICK_POLLS = 20;

/** Tells whether a rollout continues by itself. A paused one waits for a promotion. */
export function isActiveRollout({ phase }: Pick<RolloutInfo, "phase">): boolean {
  return phase === "running" || phase === "reverting";
}

/** Implements `Client.followRollout`. */
export function followRollout(
  read: () => Promise<RolloutInfo>,
  signal: AbortSignal | undefined,
): AsyncGenerator<RolloutInfo> {
  async function* open(): AsyncGenerator<RolloutInfo> {
    for (let polls = 1; ; polls++) {
      const next = performance.now() + (polls <= QUICK_POLLS ? QUICK_MS : POLL_MS);
      const rollout = await read();
      yield rollout;
      if (!isActiveRollout(rollout)) return;
      await sleep(Math.max(0, next - performance.now()), undefined, { signal });
    }
  }
  return resumed({ open, endless: false, signal });
}

/** Implements `Client.waitForRollout`. */
export async function outcomeOf(states: AsyncIterable<RolloutInfo>): Promise<RolloutInfo> {
  let last!: RolloutInfo;
  for await (last of states);
  const { name, phase, reason, failure } = last;
  if (phase === "done" || phase === "paused") return last;
  throw new ClientError(
    "rollout-failed",
    `${name} was not deployed: ${reason || `it is ${phase}`}`,
    {
      hint: `see the status and the journal of ${failure?.container ?? failure?.unit ?? "its units"}`,
    },
  );
}
