import type { ClusterInfo } from "@flotilla/client";
import type { RequestOp } from "@flotilla/kv";
import { planRollout, usableFormat } from "@flotilla/update";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { encodeRecord } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import { isInProgress } from "../commands.js";
import { LATEST, storedFormat, type Update, type UpdateContext } from "../context.js";
import { isBusy, knownMachines, progressOf } from "../progress.js";

/** Timeouts and maintenance windows are checked this often, in milliseconds. */
const CLOCK_MS = 1_000;

type StoreInfo = ClusterInfo["store"];

/** Returns the update's next record, or undefined if nothing changes. */
export function nextUpdate(
  view: ClusterView,
  update: Update,
  store: StoreInfo,
  now: number,
): Update | undefined {
  const members = store.kind === "embedded" ? store.members : [];
  const voters = new Set(members.filter(({ learner }) => !learner).map(({ name }) => name));
  const machines = knownMachines(view).map((machine) => ({
    ...machine,
    ...progressOf(machine, update, view),
    metadata: machine.record?.metadata ?? {},
    isUp: machine.record !== undefined,
    isBusy: isBusy(machine),
    isVoter: voters.has(machine.name),
    isLeader: machine.name === store.leader,
  }));
  const { phase, reason, begin, outcomes } = planRollout({
    ...update,
    machines,
    voters: voters.size,
    now,
  });
  const isSame = phase === update.phase && reason === update.reason;
  if (isSame && begin.length + Object.keys(outcomes).length === 0) return undefined;
  const turns = { ...update.turns };
  for (const [id, outcome] of Object.entries(outcomes)) turns[id] = { ...turns[id]!, outcome };
  for (const { id, target, report } of machines) {
    if (begin.includes(id)) turns[id] = { at: now, release: target!.id, from: report!.current };
  }
  return { ...update, phase, reason, turns };
}

/** Gives machines their turns, and allows a newer stored format once all of them can read it. */
export class UpdateController implements Controller {
  readonly #context: UpdateContext;
  readonly #describeStore: () => StoreInfo;

  constructor(context: UpdateContext, describeStore: () => StoreInfo) {
    this.#context = context;
    this.#describeStore = describeStore;
  }

  async run(leadership: number): Promise<number | undefined> {
    const { keys, view, log } = this.#context;
    if (view.records.updateReport.size === 0) return undefined;
    const latest = view.records.update.get(LATEST);
    const next = latest && nextUpdate(view, latest.value, this.#describeStore(), Date.now());
    const change = next
      ? putOp(keys.of("update", LATEST), encodeRecord("update", next))
      : this.#raiseFormat(latest?.value);
    if (change === undefined) return isInProgress(latest?.value) ? CLOCK_MS : undefined;
    const { succeeded } = await commit(this.#context, leadership, {
      compare: [unchanged(keys.of("update", LATEST), latest?.modRevision ?? 0)],
      success: [change],
    });
    if (succeeded && next && next.phase !== latest?.value.phase) {
      log.info({ version: next.version, reason: next.reason }, `the update is ${next.phase}`);
    }
    return 0;
  }

  #raiseFormat(update: Update | undefined): RequestOp | undefined {
    const { keys, view } = this.#context;
    const isChanging = isInProgress(update);
    const machines = knownMachines(view).map((machine) => ({
      format: machine.report?.current.format ?? 1,
      isChanging: isChanging || isBusy(machine),
    }));
    const usable = usableFormat(storedFormat(view), machines);
    if (usable === storedFormat(view)) return undefined;
    return putOp(keys.of("storedFormat", LATEST), encodeRecord("storedFormat", { usable }));
  }
}
