import type { KeyValue } from "@flotilla/kv";
import type { TimerSection } from "@flotilla/units";
import type { Logger } from "pino";
import { isTrial } from "../../state/membership/trial.js";
import { encodeRecord } from "../../state/records.js";
import { isClusterTimer, launchOf } from "../../state/runs/launch.js";
import { TrackedNames } from "../../state/view/tracked-names.js";
import { unreadableOfUnit } from "../../state/view/unreadable.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import { Attempts } from "../attempts.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";
import { adoptRun, elapse, type JobContext, recordEnd, type TimerWrite } from "./job-writes.js";
import { nextOf, setBack } from "./next-elapse.js";
import { pastOf } from "./timer-past.js";

export interface TimerControllerOptions extends JobContext {
  readonly store: KeyValue;
  readonly log: Logger;
  /** Milliseconds since the epoch; the machine's clock by default. */
  readonly now?: () => number;
}

/**
 * Fires cluster-wide timers. Each elapse launches a new run of the timer's unit, which `ExitController`
 * closes. The launch and the elapse time are one write that only the engine leader can make, so no
 * elapse fires twice after a change of leader.
 */
export class TimerController implements Controller {
  readonly #options: TimerControllerOptions;
  readonly #timers: TrackedNames;
  readonly #now: () => number;
  readonly #attempts: Attempts;

  constructor(options: TimerControllerOptions) {
    this.#options = options;
    this.#now = options.now ?? Date.now;
    this.#attempts = new Attempts("run the timer", options.log);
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
    if (isUnreadable || view.isUnreadable("timer", name)) return undefined;
    const now = this.#now();
    const known = view.timers.get(name)?.value;
    if (known?.launch !== launch) {
      const elapsedAt = timer.persistent ? known?.elapsedAt : undefined;
      const began = { launch, activatedAt: now, ...(elapsedAt === undefined ? {} : { elapsedAt }) };
      await this.#write(name, { record: began }, leadership);
      return now;
    }
    const corrected = setBack(known, now);
    if (corrected !== undefined) {
      log.warn({ timer: name }, "the previous engine leader's clock was ahead");
      await this.#write(name, { record: corrected }, leadership);
      return now;
    }
    const active = { name, section: timer, record: known };
    const noted = adoptRun(active, now, this.#options) ?? recordEnd(active, this.#options);
    if (noted !== undefined) {
      await this.#write(name, noted, leadership);
      return now;
    }
    const next = nextOf(name, timer, pastOf(known, timer.unit, view), now);
    if (next === undefined || next > now) return next;
    if (isTrial(view)) return undefined;
    const write = elapse(active, now, this.#options);
    if (await this.#write(name, write, leadership)) {
      const cause = view.units.has(timer.unit) ? "is still running" : "does not exist";
      const message = write.job ? "elapsed" : `timer elapsed, but its unit ${cause}`;
      log.info({ timer: name, unit: timer.unit }, message);
    }
    return now;
  }

  /** Resolves to false if another write came first. */
  async #write(name: string, { record, job }: TimerWrite, leadership: number): Promise<boolean> {
    const { keys, view } = this.#options;
    const revision = view.timers.get(name)?.modRevision ?? 0;
    const { succeeded } = await commit(this.#options, leadership, {
      compare: [unchanged(keys.timer(name), revision), ...(job?.compare ?? [])],
      success: [putOp(keys.timer(name), encodeRecord("timer", record)), ...(job?.success ?? [])],
    });
    return succeeded;
  }
}
