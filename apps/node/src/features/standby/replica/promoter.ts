import { messageOf } from "@flotilla/internal";
import { PassLoop } from "../../../pass-loop.js";
import type { Records } from "../../../state/records.js";
import type { CopyName, VolumeMove } from "../../volumes/index.js";
import type { StandbyContext } from "../context.js";
import { SNAPSHOT_GROUP } from "../records.js";
import { snapshotToPromote } from "../rules.js";
import { SNAPSHOT_MISSING, stateOf } from "../state.js";
import type { Receiver } from "./receiver.js";

/** Makes the new copies for the failovers and planned moves to this machine. The leader then switches to them. */
export function startPromoter(context: StandbyContext, receiver: Receiver): AsyncDisposable {
  const { view, machineId, log } = context;
  const { local, pool } = context.volumes;

  /** A restored store names a snapshot that is long gone. Its successor must be of the whole group. */
  async function choose({ volumes, failover }: VolumeMove, named: string): Promise<string> {
    if (!failover?.manual) return named;
    const names = volumes.flatMap(({ name, snapshot }) => (snapshot ? name : []));
    const held = (await pool.list(SNAPSHOT_GROUP, names[0])).map(({ id }) => id);
    for (const id of [named, ...held.filter((one) => one > named).reverse()]) {
      const parts = names.map((name) => pool.isComplete({ name, group: SNAPSHOT_GROUP, id }));
      if ((await Promise.all(parts)).every(Boolean)) return id;
    }
    return named;
  }

  async function clone(
    copy: CopyName,
    move: VolumeMove,
    named: string,
  ): Promise<Records["volumeCopy"]> {
    try {
      const id = await choose(move, named);
      const snapshot = { name: copy.name, group: SNAPSHOT_GROUP, id };
      if (!(await pool.isComplete(snapshot))) throw new Error(SNAPSHOT_MISSING);
      if (!(await local.disk.has(copy))) await local.disk.clone(pool.pathOf(snapshot), copy);
      return { base: id };
    } catch (error) {
      return { error: messageOf(error) };
    }
  }

  async function pass(): Promise<void> {
    for (const [id, { value: move }] of view.connected ? [...view.records.volumeMove] : []) {
      if (move.to !== machineId) continue;
      for (const copy of move.volumes) {
        const state = stateOf(view, copy.name);
        const snapshot = copy.snapshot && state?.move?.id === id && snapshotToPromote(state);
        if (!snapshot || local.recordOf(copy) !== undefined) continue;
        await local.announce(
          copy,
          await receiver.exclusively(copy.name, () => clone(copy, move, snapshot)),
        );
      }
    }
  }

  const loop = new PassLoop({
    task: "promote standby copies",
    pass,
    intervalMs: 2_000,
    log,
    rest: { when: () => view.records.volumeMove.size === 0, until: [view] },
  });
  view.onChange(() => {
    if (view.records.volumeMove.size > 0) loop.wake();
  });
  return loop;
}
