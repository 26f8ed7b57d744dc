import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import type { RegistryKeys } from "../../state/keys.js";
import { stoppedDependency } from "../../state/ordering/stopped-dependency.js";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { recordDeparture } from "../../state/placement/departures.js";
import { modelOf } from "../../state/placement/ties.js";
import { hasOtherMachine } from "../../state/placement/unprepared.js";
import { encodeRecord, type StateRecord, unknownFields } from "../../state/records.js";
import { launchOf } from "../../state/runs/launch.js";
import { isRetriedInPlace } from "../../state/runs/retry-in-place.js";
import { withContainers } from "../../state/units/pods.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { TrackedNames } from "../../state/view/tracked-names.js";
import { unreadableOfUnit } from "../../state/view/unreadable.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { Attempts } from "../attempts.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";
import { type FailingUnit, nextRetry } from "./next-retry.js";

export interface RetryControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly planner: ClusterPlanner;
  readonly models: UnitModels;
  readonly log: Logger;
  /** Milliseconds since the epoch; the machine's clock by default. */
  readonly now?: () => number;
}

/**
 * Retries units that their machine has given up on, on another machine if possible. Each machine retries
 * the units that must not move itself: see `UnitRetries`.
 */
export class RetryController implements Controller {
  readonly #options: RetryControllerOptions;
  readonly #givenUp: TrackedNames;
  readonly #now: () => number;
  readonly #attempts: Attempts;

  constructor(options: RetryControllerOptions) {
    this.#options = options;
    this.#now = options.now ?? Date.now;
    this.#attempts = new Attempts("reschedule", options.log);
    const { view } = options;
    this.#givenUp = new TrackedNames(view, "states", (name) =>
      [...(view.states.get(name)?.values() ?? [])].some(
        ({ value }) => value.gaveUp || value.unprepared,
      ),
    );
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, models } = this.#options;
    // A container moves with its whole pod.
    const failing = [...this.#givenUp.current()].map(
      (name) => modelOf(name, view, models)?.container?.pod?.unit ?? name,
    );
    const names = new Set([...failing, ...view.failures.keys()]);
    return this.#attempts.each(names, (name) => this.#advance(name, leadership));
  }

  async #advance(name: string, leadership: number): Promise<number | undefined> {
    const { keys, view, log } = this.#options;
    if (unreadableOfUnit(view, name) !== undefined) return undefined;
    const known = view.failures.get(name);
    const retry = nextRetry(this.#look(name), known?.value, this.#now());
    if (retry.type === "wait") return retry.ms;
    const compare = [unchanged(keys.failure(name), known?.modRevision ?? 0)];
    const success = [
      retry.type === "forget"
        ? deleteOp(keys.failure(name))
        : putOp(
            keys.failure(name),
            encodeRecord("failure", { ...unknownFields("failure", known?.value), ...retry.record }),
          ),
    ];
    if (retry.type === "write" && retry.leaves) {
      compare.push(unchanged(keys.schedule(name), view.schedule.get(name)?.modRevision ?? 0));
      const machine = view.schedule.get(name)?.value.machine ?? "";
      const leaving = { unit: name, machine, cause: "failure", reason: "it failed there" } as const;
      success.push(deleteOp(keys.schedule(name)));
      success.push(...recordDeparture(this.#options, leaving, this.#now()));
    }
    const result = await commit(this.#options, leadership, { compare, success });
    if (result.succeeded && retry.type === "write") {
      const { count, on, waitsOn } = retry.record;
      const message =
        waitsOn === undefined
          ? "retrying a failed unit"
          : "unit failed on its machine; waiting to retry";
      log.info({ unit: name, count, on, ...(waitsOn === undefined ? {} : { waitsOn }) }, message);
    }
    return 0;
  }

  #look(name: string): FailingUnit | undefined {
    const { view, models, planner } = this.#options;
    const launch = launchOf(view, name);
    if (launch === undefined) return undefined;
    const machine = view.schedule.get(name)?.value.machine;
    const state = machine === undefined ? undefined : view.states.get(name)?.get(machine)?.value;
    const isOver = state !== undefined && this.#isOver(name, state);
    const isUnprepared = this.#isBetterElsewhere(name, machine ?? "");
    const needsRetry = isUnprepared || (isOver && this.#mayLeave(name, machine ?? ""));
    const gaveUpOn = needsRetry && !stoppedDependency(name, view, models) ? machine : undefined;
    const unplaced = machine === undefined && planner.current().plan().waiting.includes(name);
    return { launch, gaveUpOn, isUnprepared, unplaced };
  }

  #mayLeave(name: string, machine: string): boolean {
    const { view, models } = this.#options;
    const model = modelOf(name, view, models);
    return model === undefined || !isRetriedInPlace(model, machine, this.#options);
  }

  #isBetterElsewhere(name: string, machine: string): boolean {
    const { view, models } = this.#options;
    const model = modelOf(name, view, models);
    if (model === undefined) return false;
    const isUnprepared = [model, ...withContainers(model)].some(({ name: { name: part } }) => {
      const { unprepared, hash } = view.states.get(part)?.get(machine)?.value ?? {};
      return unprepared === true && hash === view.units.get(part)?.value.hash;
    });
    return isUnprepared && hasOtherMachine(model, this.#options);
  }

  #isOver(name: string, { gaveUp, hash, launched }: StateRecord): boolean {
    const { view } = this.#options;
    return gaveUp === true && launched && hash === view.units.get(name)?.value.hash;
  }
}
