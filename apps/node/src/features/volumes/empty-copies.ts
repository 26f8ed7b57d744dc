import { opendir } from "node:fs/promises";
import { PassLoop } from "../../pass-loop.js";
import { encodeRecord } from "../../state/records.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import type { VolumeContext } from "./context.js";
import { copyKey, keptCopies, recordOf, type VolumeCopy } from "./copies.js";
import type { LocalVolumes } from "./local-volumes.js";
import { activeMove } from "./placement.js";

const INTERVAL_MS = 5_000;

/**
 * Marks this machine's anonymous volumes that are empty, so that they keep no machine in a pool unless
 * they tie a unit. On a draining machine, it discards those that are still empty after their unit has left.
 */
export function watchEmptyCopies(context: VolumeContext, local: LocalVolumes): AsyncDisposable {
  const { view, store, keys, machineId, log } = context;

  function isAbandoned(copy: VolumeCopy, unit: string): boolean {
    if (!view.canReadAll()) return false;
    const isDraining = view.machines.get(machineId)?.value.availability === "draining";
    const isHere = view.scheduledOn(machineId).has(unit) || view.states.get(unit)?.has(machineId);
    const isMoving = activeMove(view, { units: [unit], volumes: [copy.name] }) !== undefined;
    return isDraining && !isHere && !isMoving && local.usersOf(copy).length === 0;
  }

  async function pass(): Promise<void> {
    for (const copy of view.connected ? keptCopies(view) : []) {
      if (copy.machine !== machineId || copy.unit === undefined) continue;
      // This comes first: a unit that has left cannot write after the directory was read.
      const mayDiscard = isAbandoned(copy, copy.unit);
      const empty = await isEmpty(local.disk.pathOf(copy));
      const discard = empty && mayDiscard && isAbandoned(copy, copy.unit);
      if (empty === (copy.empty ?? false) && !discard) continue;
      const key = keys.of("volumeCopy", copyKey(copy, machineId));
      const record = { ...recordOf(copy), empty, ...(discard && { discard }) };
      const { revision } = await store.txn({
        compare: [unchanged(key, copy.modRevision)],
        success: [putOp(key, encodeRecord("volumeCopy", record))],
      });
      await view.reaches(revision);
    }
  }

  const hasAnonymous = (): boolean =>
    keptCopies(view).some(({ machine, unit }) => machine === machineId && unit !== undefined);
  return new PassLoop({
    task: "mark empty volumes",
    pass,
    intervalMs: INTERVAL_MS,
    log,
    rest: { when: () => !hasAnonymous(), until: [view] },
  });
}

/** Tells whether a machine has a volume that is marked as empty and not yet discarded. */
export function hasEmptyCopy(view: VolumeContext["view"], machine: string): boolean {
  return keptCopies(view).some((copy) => copy.machine === machine && copy.empty);
}

/** A directory that cannot be read counts as holding data. */
async function isEmpty(path: string): Promise<boolean> {
  try {
    for await (const _ of await opendir(path, { bufferSize: 1 })) return false;
    return true;
  } catch {
    return false;
  }
}
