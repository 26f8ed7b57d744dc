import { encodeRecord, type Records } from "../../state/records.js";
import { currentRunOf, isSameAttempt, type PastRun } from "../../state/runs/run-record.js";
import { TrackedNames } from "../../state/view/tracked-names.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { Attempts } from "../attempts.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";
import type { ExitControllerOptions } from "./exit-controller.js";

/** The number of runs that are kept for each job. */
const RUNS_MAX = 10;

/** Keeps the runs of each job that have ended, until the job is destroyed. */
export class RunHistory implements Controller {
  readonly #options: ExitControllerOptions;
  readonly #ended: TrackedNames;
  readonly #attempts: Attempts;

  constructor(options: ExitControllerOptions) {
    const { view, log } = options;
    this.#options = options;
    this.#ended = new TrackedNames(view, "units", (name) => this.#updated(name) !== undefined);
    this.#attempts = new Attempts("keep the runs of", log);
  }

  run(leadership: number): Promise<number | undefined> {
    const { view } = this.#options;
    const ended = [...this.#ended.current()].filter((name) => this.#updated(name) !== undefined);
    const destroyed = [...view.records.pastRuns.keys()].filter((name) =>
      view.isAbsent("unit", name),
    );
    return this.#attempts.each([...ended, ...destroyed], (name) => this.#write(name, leadership));
  }

  /** Returns a job's history with its current run, or undefined if there is nothing to add. */
  #updated(name: string): Records["pastRuns"] | undefined {
    const { view } = this.#options;
    const run = currentRunOf(view, name);
    if (run?.outcome === undefined || !this.#isJob(name, run)) return undefined;
    if (view.isUnreadable("pastRuns", name)) return undefined;

    const known = view.records.pastRuns.get(name)?.value;
    const runs = known?.runs ?? [];
    const index = runs.findIndex((kept) => isSameAttempt(kept, run));
    const kept = runs[index];
    if (kept === undefined) return { ...known, runs: [run, ...runs].slice(0, RUNS_MAX) };

    // A machine's report may follow the completion, or correct what was recorded while it was away.
    const isLate = kept.startedAt === undefined && run.startedAt !== undefined;
    const isCorrected = ![kept.outcome?.result, "stopped"].includes(run.outcome.result);
    return isLate || isCorrected ? { ...known, runs: runs.with(index, run) } : undefined;
  }

  /** Each one-off has only one run, and only its machines know those of a global unit. */
  #isJob(name: string, { once }: PastRun): boolean {
    const { view, models } = this.#options;
    const file = view.units.get(name)?.value;
    const { model, isOneOff } = file ? models.get(name, file) : {};
    if (model?.service === undefined || model.fleet.global || isOneOff) return false;
    return once || (model.service.type === "oneshot" && !model.service.remainAfterExit);
  }

  async #write(name: string, leadership: number): Promise<undefined> {
    const { keys, view } = this.#options;
    const key = keys.of("pastRuns", name);
    const record = this.#updated(name);
    if (record === undefined && !view.isAbsent("unit", name)) return;
    await commit(this.#options, leadership, {
      compare: [
        unchanged(keys.unit(name), view.units.get(name)?.modRevision ?? 0),
        unchanged(key, view.records.pastRuns.get(name)?.modRevision ?? 0),
      ],
      success: [record ? putOp(key, encodeRecord("pastRuns", record)) : deleteOp(key)],
    });
  }
}
