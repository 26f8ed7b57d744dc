import { pause, weighted } from "../clients/traffic.js";
import { callGateway } from "../cluster/gateway.js";
import type { RobustMember } from "../cluster/members.js";
import type { Recorder } from "../report/recorder.js";
import { caughtUp, FAULTS, type Fault, type FaultContext } from "./faults.js";

export interface NemesisOptions extends FaultContext {
  readonly recorder: Recorder;
  /** Names of the faults to draw from; all by default. */
  readonly faults?: readonly string[] | undefined;
  /** With the disk faults, which only our members take. */
  readonly ours: boolean;
  /** Aborted when no more faults should be injected. */
  readonly signal: AbortSignal;
}

/** The pause between two faults is from this to twice this. */
const PAUSE_MS = 1_000;

/**
 * Injects random faults, one at a time, until the signal aborts. Before the next one, all members
 * must serve and have caught up: recovery is always possible, so it is required.
 */
export async function nemesis(options: NemesisOptions): Promise<void> {
  const { random, signal, recorder, ours, faults, report } = options;
  const choices = FAULTS.filter(
    ({ name, disk }) => (ours || disk !== true) && (faults?.includes(name) ?? true),
  ).map((fault): readonly [number, Fault] => [fault.weight, fault]);
  while (choices.length > 0 && !signal.aborted) {
    await pause(PAUSE_MS * (1 + random()), signal);
    if (signal.aborted) break;
    const fault = weighted(random, choices);
    recorder.note(`fault ${fault.name} begins`);
    try {
      recorder.fault(fault.name, await fault.inject(options));
      await options.cluster.recover();
      await caughtUp(options);
      recorder.note(`fault ${fault.name} is over`);
    } catch (error) {
      report({ guarantee: "member: recovers", what: `after ${fault.name}: ${describe(error)}` });
      return;
    }
  }
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message}: ${describe(error.cause)}`;
}

export interface UpkeepOptions {
  readonly members: readonly RobustMember[];
  readonly random: () => number;
  readonly signal: AbortSignal;
  readonly recorder: Recorder;
  /** The newest revision, and the callbacks that report compactions to the checker. */
  readonly history: {
    readonly newest: number;
    compacting(revision: number): void;
    compacted(revision: number): void;
  };
}

/** Revisions that a compaction leaves. */
const KEPT_MIN = 400;
const KEPT_MAX = 6_000;

/** Compacts and defragments continually. */
export async function upkeep(options: UpkeepOptions): Promise<void> {
  const { members, random, signal, recorder, history } = options;
  while (!signal.aborted) {
    await pause(1_500 + random() * 3_000, signal);
    const member = members[Math.floor(random() * members.length)] as RobustMember;
    // A member that a fault has stopped does not respond. The next round picks a member again.
    if (random() < 0.25) {
      const request = callGateway(member.directUrl, "maintenance/defragment", {}, 3_000);
      await request.then(() => recorder.note(`defragmented ${member.name}`)).catch(() => {});
      continue;
    }
    const revision = history.newest - Math.floor(KEPT_MIN + random() * (KEPT_MAX - KEPT_MIN));
    if (revision < 2) continue;
    history.compacting(revision);
    const request = { revision: String(revision), physical: random() < 0.3 };
    await callGateway(member.directUrl, "kv/compaction", request, 3_000)
      .then(() => {
        history.compacted(revision);
        recorder.note(`compacted to ${revision}`);
      })
      .catch(() => {});
  }
}
