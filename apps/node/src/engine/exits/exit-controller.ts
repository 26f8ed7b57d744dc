import { isDeepStrictEqual } from "node:util";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import type { RegistryKeys } from "../../state/keys.js";
import { hasRecordedRuns, launchOf } from "../../state/runs/launch.js";
import { type Run, recordedRunOf } from "../../state/runs/run-record.js";
import { isJobOnDemand } from "../../state/runs/start-run.js";
import { isStored, updateRun } from "../../state/runs/write-run.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { TrackedNames } from "../../state/view/tracked-names.js";
import { unreadableOfUnit } from "../../state/view/unreadable.js";
import { Attempts } from "../attempts.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";
import { withReport } from "./reported-run.js";

/** The parts of the daemon that {@link ExitController} uses. */
export interface ExitControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly log: Logger;
}

/**
 * Copies how jobs, and the containers of `compose` and `run`, have started and ended from their states
 * to the records of their runs. A state goes with its machine, so they would run again after a failover.
 */
export class ExitController implements Controller {
  readonly #options: ExitControllerOptions;
  readonly #outdated: readonly TrackedNames[];
  readonly #attempts: Attempts;

  constructor(options: ExitControllerOptions) {
    this.#options = options;
    this.#attempts = new Attempts("handle the exit of", options.log);
    // A timer may adopt a run that has already ended.
    this.#outdated = (["states", "units"] as const).map(
      (records) => new TrackedNames(options.view, records, (name) => this.#isOutdated(name)),
    );
  }

  run(leadership: number): Promise<number | undefined> {
    const tracked = new Set(this.#outdated.flatMap((one) => [...one.current()]));
    const names = [...tracked].filter((name) => this.#isOutdated(name));
    return this.#attempts.each(names, (name) => this.#record(name, leadership));
  }

  #isOutdated(name: string): boolean {
    return this.#updated(name) !== undefined;
  }

  /** Returns the unit's run with its machine's report, or undefined if the record has that already. */
  #updated(name: string): Run | undefined {
    const { view, models } = this.#options;
    const state = view.states.get(name)?.get(view.schedule.get(name)?.value.machine ?? "")?.value;
    const stored = view.units.get(name)?.value;
    const launch = launchOf(view, name);
    const known = state && launch ? recordedRunOf(view, name) : undefined;
    if (!state || !known || !stored || launch === undefined) return undefined;

    // A manager of 0.7.0 leaves this mark to the leader.
    const isUnmarked = !known.once && known.cause === "unknown";
    if (isUnmarked && isJobOnDemand(view, name)) return { ...known, once: true };

    const file = models.get(name, stored);
    if (!known.once && !hasRecordedRuns(file) && !state.run?.jobs) return undefined;
    const run = withReport(known, { file, state, launch });
    const isUnreported = state.run?.launch !== launch && isDeepStrictEqual(run, known);
    return isUnreported || isStored(view, name, run) ? undefined : run;
  }

  async #record(name: string, leadership: number): Promise<undefined> {
    const { view } = this.#options;
    const run = this.#updated(name);
    if (run === undefined || unreadableOfUnit(view, name)) return;
    await commit(this.#options, leadership, updateRun(this.#options, name, run));
  }
}
