import type { RequestOp } from "@flotilla/kv";
import { announce } from "../../../state/announcements.js";
import { isSticky, modelOf } from "../../../state/placement/ties.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { withContainers } from "../../../state/units/pods.js";
import { putOp } from "../../../state/writes/registry.js";
import type { VolumeContext } from "../context.js";
import { type CopyName, copyKey } from "../copies.js";
import { failoverNews, keptFailovers } from "../lost-writes.js";
import type { VolumeMove } from "../placement.js";
import { stickyRecord } from "./binder.js";
import { switchedHome } from "./next-step.js";

type Known = Pick<VolumeContext, "view" | "keys" | "models">;

type MovedVolume = VolumeMove["volumes"][number];

/** A volume's copy on a machine. */
interface Located {
  readonly id: string;
  readonly machine: string;
}

/** What a switch does with the copy that was in effect. */
type Predecessor =
  /** Its data is in the new copy or in a checkpoint, or the user has asked to replace it. */
  | { readonly type: "discarded"; readonly copy: Located }
  /** It may have data that nothing else has, as after a restore or a failover. It stays as an orphan. */
  | { readonly type: "orphaned"; readonly copy: Located }
  /** The volume is new, or anonymous. The earlier copies of an anonymous one are orphans by their age. */
  | { readonly type: "none" };

/**
 * Returns the writes that put a move's new copies into effect, and give its units their new home.
 * Moves, failovers, restores and data rollbacks all switch through this.
 *
 * The writes must be in one transaction. Before it, every unit that uses the volumes must have stopped, and
 * every new copy that has data must be complete and synced on the machine `move.to`.
 */
export function switchWrites(context: Known, move: VolumeMove): RequestOp[] {
  // Orphans that share this time belong together, and can be switched back together.
  const now = Date.now();
  return [
    ...move.volumes.flatMap((volume) => [
      ...predecessorWrites(context, volume, now),
      ...outdatedWrites(context, move, volume),
      ...homeWrites(context, move, volume, now),
    ]),
    ...stickyWrites(context, move),
    ...newsWrites(context, move, now),
  ];
}

function predecessorOf({ view }: Known, { name, previous, owner }: MovedVolume): Predecessor {
  if (previous !== undefined) return { type: "discarded", copy: previous };
  const current = owner === undefined ? view.records.volume.get(name)?.value : undefined;
  return current === undefined ? { type: "none" } : { type: "orphaned", copy: current };
}

function predecessorWrites(context: Known, volume: MovedVolume, now: number): RequestOp[] {
  const predecessor = predecessorOf(context, volume);
  if (predecessor.type === "none") return [];
  const { id, machine } = predecessor.copy;
  const change = predecessor.type === "discarded" ? { discard: true } : { replacedAt: now };
  return markWrites(context, { name: volume.name, id }, machine, change);
}

/** A copy that was fetched from an outdated one is outdated too. */
function outdatedWrites(context: Known, { to }: VolumeMove, volume: MovedVolume): RequestOp[] {
  const { name, previous, fetch } = volume;
  if (!fetch || previous === undefined) return [];
  const source = copyKey({ name, id: previous.id }, previous.machine);
  const outdatedAt = context.view.records.volumeCopy.get(source)?.value.outdatedAt;
  return outdatedAt === undefined ? [] : markWrites(context, volume, to, { outdatedAt });
}

/** An anonymous volume has no record of its home: each machine uses its newest copy. */
function homeWrites(
  context: Known,
  move: VolumeMove,
  volume: MovedVolume,
  now: number,
): RequestOp[] {
  if (volume.owner !== undefined) return [];
  const home = nextHome(context, move, volume, now);
  return [putOp(context.keys.of("volume", volume.name), encodeRecord("volume", home))];
}

function nextHome(
  { view }: Known,
  move: VolumeMove,
  volume: MovedVolume,
  now: number,
): Records["volume"] {
  const { name, id, snapshot: isFromSnapshot } = volume;
  const made = view.records.volumeCopy.get(copyKey({ name, id }, move.to))?.value;
  // An orphaned copy that takes effect again has been written to since it was promoted.
  const base = isFromSnapshot ? made?.base : undefined;
  const { machineName } = stickyRecord(view, move.to);
  const known = view.records.volume.get(name)?.value;
  const home = switchedHome(known, move, { id, machineName, base }, now);
  return home.failovers ? { ...home, failovers: keptFailovers(view, name, home.failovers) } : home;
}

/** Announces a failover or the restore of a snapshot, once for all of its volumes. */
function newsWrites(context: Known, move: VolumeMove, now: number): RequestOp[] {
  const named = move.volumes.filter(({ owner }) => owner === undefined);
  const where = named.map(({ name }) => name).join(", ");
  if (move.restores !== undefined) {
    const what = `it was restored from snapshot ${move.restores}`;
    return announce(context, { code: "data-restored", severity: "warning", where, what });
  }

  const [first] = named;
  const failover = move.failover && first && nextHome(context, move, first, now).failovers?.[0];
  return failover ? announce(context, failoverNews(context.view, where, failover)) : [];
}

function stickyWrites({ view, keys, models }: Known, { to, units }: VolumeMove): RequestOp[] {
  const owners = units.flatMap((unit) => {
    const model = modelOf(unit, view, models);
    return model === undefined ? unit : withContainers(model).map(({ name }) => name.name);
  });
  return [...new Set(owners)].flatMap((unit) => {
    const model = modelOf(unit, view, models);
    const { anonymous, upload, untilStart } = view.records.sticky.get(unit)?.value ?? {};
    const hasLasting = model !== undefined && view.records.sticky.has(unit) && !untilStart;
    if (!anonymous && !hasLasting && !(model && isSticky(model))) return [];
    const home = {
      ...stickyRecord(view, to),
      ...(anonymous && { anonymous }),
      ...(upload && { upload }),
    };
    return putOp(keys.of("sticky", unit), encodeRecord("sticky", home));
  });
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
