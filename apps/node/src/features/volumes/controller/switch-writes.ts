import type { RequestOp } from "@flotilla/kv";
import { encodeRecord, type Records } from "../../../state/records.js";
import { putOp } from "../../../state/registry.js";
import { isSticky, modelOf } from "../../../state/ties.js";
import type { VolumeContext } from "../context.js";
import { type CopyName, copyKey } from "../copies.js";
import type { VolumeMove } from "../placement.js";
import { stickyRecord } from "./binder.js";
import { switchedHome } from "./next-step.js";

type Known = Pick<VolumeContext, "view" | "keys" | "models">;

/** Returns the writes that put a move's new copies into effect. */
export function switchWrites(context: Known, move: VolumeMove): RequestOp[] {
  const { to, volumes, units } = move;
  const { view, keys, models } = context;
  const home = stickyRecord(view, to);
  const writes: RequestOp[] = [];
  const now = Date.now();
  for (const { name, id, previous, owner, snapshot } of volumes) {
    const mark = (copy: { id: string; machine: string }, change: Records["volumeCopy"]) =>
      writes.push(...markWrites(context, { name, id: copy.id }, copy.machine, change));
    if (previous) mark(previous, { discard: true });
    if (owner !== undefined) continue;
    const known = view.records.volume.get(name)?.value;
    if (known && !previous) mark(known, { replacedAt: now });
    const made = view.records.volumeCopy.get(copyKey({ name, id }, to))?.value;
    // An orphaned copy that takes effect again has been written to since it was promoted.
    const base = snapshot ? made?.base : undefined;
    const copy = { id, machineName: home.machineName, base };
    const record = switchedHome(known, move, copy, now);
    writes.push(putOp(keys.of("volume", name), encodeRecord("volume", record)));
  }
  for (const unit of units) {
    const model = modelOf(unit, view, models);
    if (model === undefined || !isSticky(model)) continue;
    writes.push(putOp(keys.of("sticky", unit), encodeRecord("sticky", home)));
  }
  return writes;
}

/** Returns the write that changes the record of a copy, unless it has none or is discarded. */
export function markWrites(
  { view, keys }: Known,
  copy: CopyName,
  machine: string,
  change: Records["volumeCopy"],
): RequestOp[] {
  const key = copyKey(copy, machine);
  const known = view.records.volumeCopy.get(key)?.value;
  if (known === undefined || known.discard) return [];
  return [putOp(keys.of("volumeCopy", key), encodeRecord("volumeCopy", { ...known, ...change }))];
}
