import { isOutdated } from "@flotilla/internal";
import type { Compare, KeyValue, RequestOp } from "@flotilla/kv";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord, type Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";

/** Down machines that stay listed. Beyond that, those that have been down longest are dropped. */
const DOWN_MAX = 1_000;
/** Changes per transaction. This fits the smallest supported --max-txn-ops. */
const CHANGES_MAX = 12;

/** A machine's new roster record, or undefined to delete it. */
type Change = readonly [id: string, record: Records["roster"] | undefined];

/** Returns the changes that bring the roster up to date with the live machines. */
export function rosterChanges(
  view: Pick<ClusterView, "machines" | "records" | "isUnreadable">,
  now: number,
): Change[] {
  const { machines, records } = view;
  const changes: Change[] = [];
  for (const [id, { value }] of machines) {
    const { name, ip } = value;
    const listed = records.roster.get(id)?.value ?? { name: "", ip: "" };
    const { downSince, inPlace: wasInPlace = false, ...known } = listed;
    // A manager of 0.7.0 refuses changes in place while a machine without `inPlace` is down.
    const inPlace = !isOutdated(value);
    const isCurrent =
      known.name === name && known.ip === ip && wasInPlace === inPlace && downSince === undefined;
    if (isCurrent || view.isUnreadable("roster", id)) continue;
    changes.push([id, { ...known, name, ip, ...(inPlace && { inPlace }) }]);
  }
  const down: [id: string, since: number][] = [];
  for (const [id, { value }] of records.roster) {
    if (machines.has(id) || view.isUnreadable("machine", id)) continue;
    if (records.member.get(id)?.value.removed) changes.push([id, undefined]);
    else if (value.downSince === undefined) changes.push([id, { ...value, downSince: now }]);
    else down.push([id, value.downSince]);
  }
  if (down.length <= DOWN_MAX) return changes;
  const oldest = down.sort(([, a], [, b]) => b - a).slice(DOWN_MAX);
  return [...changes, ...oldest.map(([id]): Change => [id, undefined])];
}

interface RosterControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
}

/** Remembers machines beyond their lease, so that a dead one stays listed as down. */
export class RosterController implements Controller {
  readonly #options: RosterControllerOptions;
  /** The view's version when there was last nothing to do. */
  #settledAt: number | undefined;

  constructor(options: RosterControllerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<number | undefined> {
    const { keys, view } = this.#options;
    const version = view.versionOf("machine", "roster", "member");
    if (version === this.#settledAt) return undefined;
    const changes = rosterChanges(view, Date.now()).slice(0, CHANGES_MAX);
    if (changes.length === 0) {
      this.#settledAt = version;
      return undefined;
    }
    const compare: Compare[] = [];
    const success: RequestOp[] = [];
    for (const [id, record] of changes) {
      const key = keys.of("roster", id);
      compare.push(unchanged(key, view.records.roster.get(id)?.modRevision ?? 0));
      success.push(record ? putOp(key, encodeRecord("roster", record)) : deleteOp(key));
    }
    await commit(this.#options, leadership, { compare, success });
    return 0;
  }
}
