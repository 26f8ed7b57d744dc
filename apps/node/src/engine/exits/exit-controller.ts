import { isDeepStrictEqual } from "node:util";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import type { RegistryKeys } from "../../state/keys.js";
import type { RunReport } from "../../state/kinds/runs.js";
import { modelOf } from "../../state/placement/ties.js";
import { encodeRecord, type Records, type StateRecord } from "../../state/records.js";
import { hasRecordedRuns, isBatch, launchOf, timedRunOf } from "../../state/runs/launch.js";
import { currentRunOf } from "../../state/runs/run-record.js";
import { asSingleRun, isJobOnDemand } from "../../state/runs/start-run.js";
import { unconfirmedContainers } from "../../state/units/pods.js";
import type { ParsedUnit, UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { TrackedNames } from "../../state/view/tracked-names.js";
import { unreadableOfUnit } from "../../state/view/unreadable.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import { Attempts } from "../attempts.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";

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
 * to their desired records. A state goes with its machine, so they would run again after a failover.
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

  /** Returns the unit's desired record with its latest run, or undefined if it has that already. */
  #updated(name: string): Records["desired"] | undefined {
    const { view, models } = this.#options;
    const state = view.states.get(name)?.get(view.schedule.get(name)?.value.machine ?? "")?.value;
    const known = view.desired.get(name)?.value;
    const file = view.units.get(name)?.value;
    const launch = launchOf(view, name);
    if (!state || !known || !file || launch === undefined) return undefined;
    const parsed = models.get(name, file);
    const isTimed = timedRunOf(view, name) !== undefined;
    // A manager of 0.7.0 leaves this mark to the leader.
    const isUnmarked = !isTimed && currentRunOf(view, name)?.cause === "unknown";
    if (isUnmarked && isJobOnDemand(view, name)) return asSingleRun(known);
    if (!isTimed && !hasRecordedRuns(parsed)) return undefined;
    const { exited: _exited, lastRun: _lastRun, ...rest } = known;
    const lastRun = isTimed
      ? timedRun(parsed, state, launch, known.lastRun)
      : lastRunOf(parsed, state, launch, known.lastRun);
    const mayExit = isTimed ? lastRun?.exit?.failed === false : isPlain(parsed);
    // `flotilla restart` runs a container again within the same launch, which clears the record.
    const hasExited =
      known.exited === launch ? state.active === "inactive" : mayExit && isExit(state, launch);
    const record = { ...rest, ...(hasExited && { exited: launch }), ...(lastRun && { lastRun }) };
    return isDeepStrictEqual(record, known) ? undefined : record;
  }

  async #record(name: string, leadership: number): Promise<undefined> {
    const { keys, view, models } = this.#options;
    const record = this.#updated(name);
    if (record === undefined || unreadableOfUnit(view, name)) return;
    // Without the ID, a container would take this write for a request, and run again.
    if (unconfirmedContainers(modelOf(name, view, models), view).length > 0) return;
    await commit(this.#options, leadership, {
      compare: [unchanged(keys.desired(name), view.desired.get(name)?.modRevision ?? 0)],
      success: [putOp(keys.desired(name), encodeRecord("desired", record))],
    });
  }
}

function lastRunOf(
  { model, isOneOff }: ParsedUnit,
  state: StateRecord,
  launch: string,
  known: RunReport | undefined,
): RunReport | undefined {
  const reported = state.run?.launch === launch ? state.run : undefined;
  if (isOneOff) {
    // A launch that has ended before its container ran has no run, and must not be repeated either.
    const hasEndedEarly = state.run === undefined && state.ended === launch;
    return reported ?? (hasEndedEarly ? { launch } : known);
  }
  const run = reported ?? known;
  if (run === undefined || model === undefined) return run;
  // A job that has completed has its own record.
  const isCompleted = isBatch(model) && run.exit?.failed === false;
  // A version that was rolled back has the same launch if it is deployed again.
  if (!isCompleted && run.launch === launch) return run;
  const { exit: _exit, skipsWaits: _skips, endsWithMachine: _ends, ...start } = run;
  return start;
}

/** Every end closes the run of a timer's job, unless the cluster is going to retry it. */
function timedRun(
  { model }: ParsedUnit,
  state: StateRecord,
  launch: string,
  known: RunReport | undefined,
): RunReport | undefined {
  const reported = state.run?.launch === launch ? state.run : undefined;
  const isKnown = known?.launch === launch;
  if (reported?.exit) return reported;
  // `flotilla restart` opens it again.
  if (state.ended !== launch) return reported ?? known;
  if (state.gaveUp || state.unprepared || (isKnown && known.exit)) return known;
  // A oneshot is also inactive if another unit has stopped it, or has prevented its restart.
  const isUnfinished = model?.service?.type === "oneshot" && !state.done;
  // There is no exit code if the program never ran.
  const failed = isUnfinished || !isExit(state, launch);
  const { endsWithMachine: _ends, ...start } = reported ?? { launch };
  return { ...start, exit: { code: Number(failed), failed } };
}

/** Tells whether a unit is a Compose container that may exit, and is neither a job nor in a pod. */
function isPlain({ isComposeService, model }: ParsedUnit): boolean {
  const { container, service } = model ?? {};
  if (!isComposeService || container === undefined || container.pod) return false;
  return service?.type !== "oneshot" && service?.restart !== "always";
}

function isExit({ active, ended, notStarted, run }: StateRecord, launch: string): boolean {
  return active === "inactive" && ended === launch && !notStarted && !run?.exit?.failed;
}
