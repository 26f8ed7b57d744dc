import { setTimeout as sleep } from "node:timers/promises";
import type { RolloutInfo, RolloutRevision } from "./api/rollouts.js";
import type { CallOptions } from "./call.js";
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

interface RolloutReader {
  rollout(name: string, options: CallOptions): Promise<RolloutInfo>;
  rolloutHistory(name: string, options: CallOptions): Promise<RolloutRevision[]>;
}

/** Implements `Client.followRollout`. */
export function followRollout(
  client: RolloutReader,
  target: string | RolloutInfo,
  options: CallOptions,
): AsyncGenerator<RolloutInfo> {
  const { signal } = options;
  const name = typeof target === "string" ? target : target.name;
  let known = typeof target === "string" ? undefined : target;
  let isFirst = true;

  async function read(): Promise<RolloutInfo> {
    if (known?.revision === 0) return known;
    const latest = await client.rollout(name, options);
    const [own, other] = [known?.revision, latest.revision];
    if (known === undefined || own === undefined || other === undefined || own === other) {
      return latest;
    }
    if (other > own) return pastRollout(known, await client.rolloutHistory(name, options));
    // This node has not seen the start yet.
    throw new ClientError("store-unavailable", `the node lacks revision ${own} of ${name}`);
  }

  async function* open(): AsyncGenerator<RolloutInfo | undefined> {
    // The response that started the rollout counts as the first.
    if (isFirst && known !== undefined) yield undefined;
    isFirst = false;
    for (let polls = 1; ; polls++) {
      const next = performance.now() + (polls <= QUICK_POLLS ? QUICK_MS : POLL_MS);
      const rollout = await read();
      if (known?.revision === undefined) known = rollout;
      yield rollout;
      if (!isActiveRollout(rollout)) return;
      await sleep(Math.max(0, next - performance.now()), undefined, { signal });
    }
  }
  return resumed({ open, endless: false, signal });
}

/** Returns the outcome of a rollout that ended between two reads, and that another has followed. */
function pastRollout(known: RolloutInfo, history: readonly RolloutRevision[]): RolloutInfo {
  const phase = history.find(({ revision }) => revision === known.revision)?.phase;
  const outcome = phase === undefined ? "is no longer known" : `is ${phase}`;
  return {
    ...known,
    phase: phase ?? "failed",
    reason: `revision ${known.revision} ${outcome}, and revision ${history.at(-1)?.revision} followed it`,
    units: known.units.map((unit) => ({ ...unit, updated: phase === "done" })),
  };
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
