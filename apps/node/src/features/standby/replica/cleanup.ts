import { PassLoop } from "../../../pass-loop.js";
import { homeTopic } from "../../volumes/index.js";
import type { StandbyContext } from "../context.js";
import { SNAPSHOT_GROUP } from "../records.js";
import { mayForget } from "../rules.js";
import { standbyVolumes, stateOf } from "../state.js";
import type { SnapshotKeeper } from "./keeper.js";
import type { Receiver } from "./receiver.js";

const INTERVAL_MS = 4_000;

/** Deletes the snapshots of volumes that were removed, need no standby, or have a complete one elsewhere. */
export function startCleanup(
  context: StandbyContext,
  receiver: Receiver,
  keeper: SnapshotKeeper,
): AsyncDisposable {
  const { view, machineId, log } = context;
  const { pool } = context.volumes;
  /** By volume, the watch that last showed its record. A restored store may merely lack a record. */
  let seenIn = new Map<string, number>();
  let hasSnapshots = false;

  function isNeedless(name: string): boolean {
    if (!view.connected || !view.canReadAll()) return false;
    const state = stateOf(view, name);
    if (state) return mayForget(state, machineId, view.machines.has(state.home.machine));
    return view.isAbsent("volume", name) && seenIn.get(name) === view.watches;
  }

  async function pass(): Promise<void> {
    if (!pool.isAvailable || !pool.exists) return;
    const names = new Set((await pool.list(SNAPSHOT_GROUP)).map(({ name }) => name));
    hasSnapshots = names.size > 0;
    // A worker that is no longer a volume's standby has to ask for the primary's records.
    const isKnown = view.include("standby snapshots", [...names].map(homeTopic));
    for (const name of isKnown ? names : []) {
      const wasNeedless = isNeedless(name);
      await keeper.settle(name);
      if (!wasNeedless) continue;
      await receiver.exclusively(name, async () => {
        const held = await pool.list(SNAPSHOT_GROUP, name);
        for (const snapshot of held) if (isNeedless(name)) await pool.delete(snapshot);
      });
      log.info({ volume: name }, "deleted the snapshots of a former standby");
    }
    const known = [...view.records.volume.keys()].map((name) => [name, view.watches] as const);
    seenIn = new Map([...[...seenIn].filter(([name]) => names.has(name)), ...known]);
  }

  return new PassLoop({
    task: "delete obsolete standby copies",
    pass,
    intervalMs: INTERVAL_MS,
    log,
    rest: { when: () => !hasSnapshots && standbyVolumes(view).length === 0, until: [view] },
  });
}
