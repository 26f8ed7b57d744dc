import type { RequestOp } from "@flotilla/kv";
import { isSticky, modelOf } from "../../../state/placement/ties.js";
import { encodeRecord } from "../../../state/records.js";
import { putOp } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { stickyRecord, switchWrites } from "../../volumes/index.js";
import { type CheckpointRecord, machinesOf } from "../records.js";

type Context = Pick<FeatureContext, "view" | "keys" | "models">;

/**
 * Returns the writes that commit an attempt, in groups. All of them must be in one transaction, on the
 * condition that neither the record nor any volume has changed.
 *
 * The staged volume copies take effect. A volume's previous copy is discarded if the record has its data
 * as a part, and is left as an orphan otherwise. `followers` lists, by machine, the units that get
 * that machine as their home, besides the owners of anonymous volumes.
 */
export function commitWrites(
  context: Context,
  id: string,
  record: CheckpointRecord,
  followers: ReadonlyMap<string, readonly string[]> = new Map(),
): RequestOp[][] {
  const homes = firstStartWrites(context, record);
  const switches = machinesOf(record)
    .map((machine) => volumeWrites(context, id, record, machine, followers.get(machine) ?? []))
    .filter((writes) => writes.length > 0);

  // A record without a revision has only served to fill its targets.
  const { staged, revision } = record;
  const committed: CheckpointRecord = {
    ...record,
    state: revision === undefined ? "discarded" : "ready",
    ...(staged && { staged: { ...staged, committed: true } }),
  };
  const recordWrite = putOp(
    context.keys.of("checkpoint", id),
    encodeRecord("checkpoint", committed),
  );

  return [...homes, ...switches, [recordWrite]];
}

/** Returns the writes that switch one machine's volumes to their staged copies. */
function volumeWrites(
  context: Context,
  id: string,
  { staged, parts }: CheckpointRecord,
  machine: string,
  followers: readonly string[],
): RequestOp[] {
  const targets = (staged?.targets ?? []).filter(
    (target) => target.source.machine === machine && !target.inPlace,
  );
  const volumes = targets.map(({ name, owner }) => {
    const captured = parts.find((part) => part.name === name && part.machine === machine);
    return {
      name,
      id,
      fetch: false,
      ...(captured?.id && { previous: { machine, id: captured.id } }),
      ...(owner && { owner }),
    };
  });

  const owners = targets.flatMap(({ owner }) => owner?.unit ?? []);
  const units = [...new Set([...owners, ...followers])];
  if (volumes.length === 0 && units.length === 0) return [];
  return switchWrites(context, { to: machine, units, volumes });
}

/** Returns the writes that make each unit start on the machine where its anonymous volumes are filled. */
function firstStartWrites(
  { view, keys, models }: Context,
  { staged }: CheckpointRecord,
): RequestOp[][] {
  const machineOfUnit = new Map<string, string>();
  for (const { owner, inPlace, source } of staged?.targets ?? []) {
    const unit = (owner ?? inPlace?.owner)?.unit;
    if (unit !== undefined) machineOfUnit.set(unit, source.machine);
  }

  const groups: RequestOp[][] = [];
  for (const [unit, machine] of machineOfUnit) {
    const model = modelOf(unit, view, models);
    const home = view.records.sticky.get(unit)?.value;
    const hasLastingHome = (model && isSticky(model)) || (home !== undefined && !home.untilStart);
    const isThere = view.schedule.get(unit)?.value.machine === machine;
    if (hasLastingHome || isThere) continue;

    const record = encodeRecord("sticky", { ...stickyRecord(view, machine), untilStart: true });
    groups.push([putOp(keys.of("sticky", unit), record)]);
  }
  return groups;
}
