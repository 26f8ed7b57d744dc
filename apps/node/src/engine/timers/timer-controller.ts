import { randomUUID } from "node:crypto";
import type { KeyValue } from "@flotilla/kv";
import type { TimerSection } from "@flotilla/units";
import type { Logger } from "pino";
import type { ClusterView } from "../../state/cluster-view.js";
import type { RegistryKeys } from "../../state/keys.js";
import { isClusterTimer, launchOf } from "../../state/launch.js";
import { encodeRecord, type TimerRecord } from "../../state/records.js";
import { putOp, unchanged } from "../../state/registry.js";
import { TrackedNames } from "../../state/tracked-names.js";
import { isTrial } from "../../state/trial.js";
import type { UnitModels } from "../../state/unit-models.js";
import { unreadableOfUnit } from "../../state/unreadable.js";
import { Attempts } from "../attempts.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";
import { nextOf, setBack } from "./next-elapse.js";
import { pastOf } from "./timer-past.js";

export interface TimerControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly log: Logger;
  /** Milliseconds since the epoch; the machine's clock by default. */
  readonly now?: () => number;
}

/**
 * Fires cluster-wide timers by launching their unit again, on whichever machine it is then placed.
 * The launch and the elapse time are one write that only the engine leader can make, so no elapse
 * fires twice after a change of leader.
 */
export class TimerController implements Controller {
  readonly #options: TimerControllerOptions;
  readonly #timers: TrackedNames;
  readonly #now: () => number;
  readonly #attempts: Attempts;

  constructor(options: TimerControllerOptions) {
    this.#options = options;
    this.#now = options.now ?? Date.now;
    this.#attempts = new Attempts(options.log);
    this.#timers = new TrackedNames(
      options.view,
      "units",
      (name) => this.#read(name) !== undefined,
    );
  }

  async run(leadership: number): Promise<number | undefined> {
    return this.#attempts.each(this.#timers.current(), async (name) => {
      const next = await this.#advance(name, leadership);
      return next === undefined ? undefined : Math.max(0, next - this.#now());
    });
  }

  #read(name: string): TimerSection | undefined {
    const { view, models } = this.#options;
    const unit = name.endsWith(".timer") ? view.units.get(name)?.value : undefined;
    const model = unit && models.get(name, unit).model;
    return model !== undefined && isClusterTimer(model) ? model.timer : undefined;
  }

  /** Resolves to when the timer elapses next. */
  async #advance(name: string, leadership: number): Promise<number | undefined> {
    const { view, log } = this.#options;
    const timer = this.#read(name);
    const launch = launchOf(view, name);
    if (timer === undefined || launch === undefined) return undefined;
    const starts = [name, timer.unit];
    const isUnreadable = starts.some((unit) => unreadableOfUnit(view, unit) !== undefined);
    if (isUnreadable || view.unreadable.has(`timers/${name}`)) return undefined;
    const now = this.#now();
    const known = view.timers.get(name)?.value;
    if (known?.launch !== launch) {
      const elapsedAt = timer.persistent ? known?.elapsedAt : undefined;
      const began = { launch, activatedAt: now, ...(elapsedAt === undefined ? {} : { elapsedAt }) };
      await this.#write(name, began, leadership);
      return now;
    }
    const corrected = setBack(known, now);
    if (corrected !== undefined) {
      log.warn({ timer: name }, "the previous engine leader's clock was ahead");
      await this.#write(name, corrected, leadership);
      return now;
    }
    const next = nextOf(name, timer, pastOf(known, timer.unit, view), now);
    if (next === undefined || next > now) return next;
    if (isTrial(view)) return undefined;
    await this.#write(name, { ...known, elapsedAt: now }, leadership, timer.unit);
    return now;
  }

  /** Writes the timer's record and, in the same transaction, launches the unit `starts`. */
  async #write(
    name: string,
    record: TimerRecord,
    leadership: number,
    starts?: string,
  ): Promise<void> {
    const { keys, view, log } = this.#options;
    const compare = [unchanged(keys.timer(name), view.timers.get(name)?.modRevision ?? 0)];
    const success = [putOp(keys.timer(name), encodeRecord("timer", record))];
    const triggered = starts === undefined ? undefined : view.units.get(starts);
    if (starts !== undefined && triggered !== undefined) {
      compare.push(unchanged(keys.unit(starts), triggered.modRevision));
      const known = view.desired.get(starts);
      compare.push(unchanged(keys.desired(starts), known?.modRevision ?? 0));
      const desired = encodeRecord("desired", {
        ...known?.value,
        state: "launched",
        run: randomUUID(),
      });
      success.push(putOp(keys.desired(starts), desired));
    }
    const result = await commit(this.#options, leadership, { compare, success });
    if (result.succeeded && starts !== undefined) {
      const message =
        triggered === undefined ? "timer elapsed, but its unit does not exist" : "elapsed";
      log.info({ timer: name, unit: starts }, message);
    }
  }
}
