import { isDeepStrictEqual } from "node:util";
import type { CompletedJobs } from "../../state/kinds/runs.js";
import { encodeRecord } from "../../state/records.js";
import { TrackedNames } from "../../state/view/tracked-names.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { Attempts } from "../attempts.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";
import type { ExitControllerOptions } from "./exit-controller.js";

type Options = Omit<ExitControllerOptions, "models">;

/**
 * Copies the jobs that have completed for a unit from its state, which goes with its machine. The next
 * machine then resumes the unit without them. The copy lasts until the unit is destroyed.
 */
export class CompletedJobsController implements Controller {
  readonly #options: Options;
  readonly #outdated: TrackedNames;
  readonly #attempts: Attempts;

  constructor(options: Options) {
    const { view, log } = options;
    this.#options = options;
    this.#outdated = new TrackedNames(view, "states", (name) => this.#updated(name) !== undefined);
    this.#attempts = new Attempts("record the completed jobs of", log);
  }

  run(leadership: number): Promise<number | undefined> {
    const { view } = this.#options;
    const outdated = [...this.#outdated.current()].filter((name) => this.#updated(name));
    const recorded = [...view.records.completedJobs.keys()];
    const destroyed = recorded.filter((name) => view.isAbsent("unit", name));
    const names = [...outdated, ...destroyed];
    return this.#attempts.each(names, (name) => this.#write(name, leadership));
  }

  /** Returns the report of the unit's machine, or undefined if the cluster has it already. */
  #updated(name: string): CompletedJobs | undefined {
    const { view } = this.#options;
    const machine = view.schedule.get(name)?.value.machine ?? "";
    const reported = view.states.get(name)?.get(machine)?.value.completedJobs;
    if (reported === undefined || !view.units.has(name)) return undefined;
    if (view.isUnreadable("completedJobs", name)) return undefined;

    const known = view.records.completedJobs.get(name)?.value;
    return isDeepStrictEqual(reported, known) ? undefined : reported;
  }

  async #write(name: string, leadership: number): Promise<undefined> {
    const { keys, view } = this.#options;
    const key = keys.of("completedJobs", name);
    const record = this.#updated(name);
    if (record === undefined && !view.isAbsent("unit", name)) return;
    await commit(this.#options, leadership, {
      compare: [
        unchanged(keys.unit(name), view.units.get(name)?.modRevision ?? 0),
        unchanged(key, view.records.completedJobs.get(name)?.modRevision ?? 0),
      ],
      success: [record ? putOp(key, encodeRecord("completedJobs", record)) : deleteOp(key)],
    });
  }
}
