import { commit } from "../../engine/commit.js";
import type { Controller } from "../../engine/engine.js";
import { claimExtra, releaseExtra } from "../../engine/extra-instances.js";
import { isStoppedForData } from "../../state/ordering/move-order.js";
import { stateOnTarget } from "../../state/placement/arrivals.js";
import { encodeRecord, type UnitRecord } from "../../state/records.js";
import {
  type Condition,
  conditionOf,
  type Replacement,
  replacementsOf,
  successorOf,
} from "../../state/rollouts/replacements.js";
import {
  type ExtraMark,
  markedInstance,
  startsFirst,
  surgeObstacle,
  wouldLackWrites,
} from "../../state/rollouts/surge.js";
import { launchOf } from "../../state/runs/launch.js";
import { podOf } from "../../state/units/pods.js";
import { withTemplate } from "../../state/view/topics.js";
import { type GuardedWrite, nested, transactions } from "../../state/writes/guarded-writes.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import type { FeatureContext } from "../feature.js";
import { isOver, nextExtraStep, type Observed } from "./next-step.js";

/** The parts of the daemon that {@link ReplacementController} uses. */
export interface ReplacementControllerOptions
  extends Pick<FeatureContext, "store" | "keys" | "view" | "models" | "log"> {
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

const POLL_MS = 250;

/** Ends replacements, and runs the extra instances that serve meanwhile. A new leader restarts the clocks. */
export class ReplacementController implements Controller {
  readonly #options: ReplacementControllerOptions;
  /** When each condition of this pass, and of the last one, was first seen. */
  #seen = new Map<string, number>();
  #seenBefore = new Map<string, number>();

  constructor(options: ReplacementControllerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view } = this.#options;
    this.#seenBefore = this.#seen;
    this.#seen = new Map();

    const endings = replacementsOf(view).flatMap((replacement) => this.#endIfOver(replacement));
    await this.#write(endings, leadership);

    const templates = new Set([
      ...replacementsOf(view).flatMap(({ record }) => (record.awaitsExtra && record.extraOf) || []),
      ...view.records.extraInstance.keys(),
    ]);
    for (const template of templates) await this.#advanceExtra(template, leadership);
    return this.#seen.size > 0 ? POLL_MS : undefined;
  }

  #endIfOver(replacement: Replacement): GuardedWrite[] {
    const { keys, view, models, log } = this.#options;
    const { name, unit, record, revision } = replacement;
    // A copy may take hours, so the clock starts when the unit can be placed again.
    if (isStoppedForData(unit, view, models)) return [];

    const successor = this.#observe(`${name} ${revision}`, successorOf(view, replacement));
    if (!isOver(successor)) return [];

    log.info({ unit, cause: record.cause, successor: successor.condition }, "replacement ended");
    const key = keys.of("replacement", name);
    return [{ compare: [unchanged(key, revision)], success: [deleteOp(key)] }];
  }

  async #advanceExtra(template: string, leadership: number): Promise<void> {
    const { view } = this.#options;
    const mark = view.records.extraInstance.get(template)?.value;
    const replacements = replacementsOf(view).filter(({ record }) => record.extraOf === template);
    const waiting = replacements.filter(({ record }) => record.awaitsExtra);
    const file = waiting[0] && this.#fileOfExtra(template, waiting[0].unit);
    const step = nextExtraStep({
      extra: mark && this.#observe(`${mark.unit} ${mark.run}`, this.#conditionOfExtra(mark)),
      mayStart: file !== undefined,
      isAwaited: waiting.length > 0,
      isNeeded: replacements.length > 0,
    });
    if (step === "wait") return;
    if (step === "start") return this.#startExtra(template, file!, leadership);

    // Release first: an instance that still waited after the removal would get another extra one.
    const releases = waiting.map((replacement) => this.#release(replacement));
    await this.#write(releases, leadership);
    if (step === "remove") await this.#removeExtra(template, mark!, leadership);
  }

  /** Returns the file of an instance, or of its pod, if an extra instance is to start with it. */
  #fileOfExtra(template: string, unit: string): UnitRecord | undefined {
    const { view, models } = this.#options;
    const whole = podOf(view.units.get(unit)?.value.content)?.unit ?? unit;
    // The template's name comes from a worker, which must not start a file under another name.
    if (!withTemplate(whole).includes(template, 1) || !startsFirst(template, view))
      return undefined;

    // The machine has checked only the file that it runs, which may be an earlier one.
    const file = view.units.get(whole)?.value;
    if (file === undefined || surgeObstacle(models.get(whole, file)) !== undefined)
      return undefined;
    if (wouldLackWrites(template, file.content, view)) return undefined;

    const hasMachine = [...view.machines.values()].some(
      ({ value }) => value.schedulable && (value.availability ?? "active") === "active",
    );
    return hasMachine ? view.units.get(whole)?.value : undefined;
  }

  #conditionOfExtra(mark: ExtraMark): Condition {
    const { view } = this.#options;
    const unit = markedInstance(mark, view);
    if (unit === undefined || launchOf(view, unit) === undefined) return "stopped";
    if (!view.schedule.has(unit)) return "absent";
    const state = stateOnTarget(unit, view);
    return state === undefined ? "starting" : conditionOf(state);
  }

  async #startExtra(template: string, file: UnitRecord, leadership: number): Promise<void> {
    const { keys, view, log } = this.#options;
    const claim = claimExtra(this.#options, { template, reason: "replacement" }, file);
    if (claim === undefined) return;

    const { mark, compare, success } = claim;
    const isShared = success.length === 0;
    log.info({ unit: mark.unit }, `${isShared ? "sharing" : "starting"} an extra instance`);
    const key = keys.of("extraInstance", template);
    const templateRevision = view.units.get(template)?.modRevision ?? 0;
    await commit(this.#options, leadership, {
      compare: [...compare, unchanged(key, 0), unchanged(keys.unit(template), templateRevision)],
      success: [...success, putOp(key, encodeRecord("extraInstance", mark))],
    });
  }

  async #removeExtra(template: string, mark: ExtraMark, leadership: number): Promise<void> {
    const { keys, log } = this.#options;
    const condition = this.#conditionOfExtra(mark);
    log.info({ unit: mark.unit, condition }, "removing an extra instance");
    const { compare, success } = releaseExtra(this.#options, { template, reason: "replacement" });
    await commit(this.#options, leadership, {
      compare,
      success: [...success, deleteOp(keys.of("extraInstance", template))],
    });
  }

  #release({ name, record, revision }: Replacement): GuardedWrite {
    const key = this.#options.keys.of("replacement", name);
    const released = encodeRecord("replacement", { ...record, awaitsExtra: false });
    return { compare: [unchanged(key, revision)], success: [putOp(key, released)] };
  }

  async #write(writes: readonly GuardedWrite[], leadership: number): Promise<void> {
    if (writes.length === 0) return;
    for (const part of transactions(writes, undefined, txnOpsMax(this.#options.store))) {
      await commit(this.#options, leadership, { success: nested(part) });
    }
  }

  #observe(run: string, condition: Condition): Observed {
    const nowMs = this.#options.now();
    const key = `${run} ${condition}`;
    const sinceMs = this.#seenBefore.get(key) ?? nowMs;
    this.#seen.set(key, sinceMs);
    return { condition, forMs: nowMs - sinceMs };
  }
}
