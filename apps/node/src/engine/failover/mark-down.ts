import type { KeyValue } from "@flotilla/kv";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord, type MachineRecord } from "../../state/records.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView, Versioned } from "../../state/view/cluster-view.js";
import { type GuardedWrite, nested, transactions } from "../../state/writes/guarded-writes.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { REQUEST_BYTES } from "../../store/node-store.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import { endTerm } from "../commit.js";
import { awaitsLease } from "./fenced-units.js";

/** The parts of the daemon that {@link markDown} uses. */
export interface MarkDownContext {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
}

/** A machine's record and the lease that it is attached to. */
export interface LeasedMachine extends Versioned<MachineRecord> {
  readonly lease: bigint;
}

/**
 * Sets a machine's record aside before its lease expires, and then deletes the states of the units that may
 * move. The lease itself stays, so every deadline that the machine has derived from it holds. Resolves to
 * false if the record has changed.
 */
export async function markDown(
  context: MarkDownContext,
  { value: record, modRevision, lease }: LeasedMachine,
  signal: AbortSignal,
): Promise<boolean> {
  const { store, keys, view } = context;
  const { id } = record;
  const key = keys.machine(id);
  const setAside = putOp(keys.of("markedDown", id), encodeRecord("machine", record), lease);
  const resignation = view.engine?.value === id ? [endTerm(keys, view.engine.createRevision)] : [];
  const compare = [unchanged(key, modRevision)];
  const success = [deleteOp(key), setAside, ...nested(resignation)];
  const { succeeded } = await store.txn({ compare, success }, { signal });
  if (!succeeded) return false;

  for (const part of transactions(stateDeletions(context, id), REQUEST_BYTES, txnOpsMax(store))) {
    await store.txn({ compare: [], success: nested(part) }, { signal });
  }
  return true;
}

/** Returns the writes that let other machines take the units of a silent one, unless it has returned. */
export function stateDeletions(
  { view, models, keys }: Omit<MarkDownContext, "store">,
  machine: string,
): GuardedWrite[] {
  return [...view.states].flatMap(([unit, states]) => {
    const state = states.get(machine);
    if (state === undefined || awaitsLease(unit, machine, view, models)) return [];
    const key = keys.state(unit, machine);
    const compare = [unchanged(key, state.modRevision), unchanged(keys.machine(machine), 0)];
    return [{ compare, success: [deleteOp(key)] }];
  });
}
