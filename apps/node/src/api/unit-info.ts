import type { DesiredState, UnitInfo, UnitStateInfo } from "@flotilla/client";
import type { UnplacedReasons } from "../engine/placement/unplaced-reasons.js";
import { arrivalOf } from "../state/placement/arrivals.js";
import { mayRunOn } from "../state/placement/may-run-on.js";
import { failureCauseOf, readinessOf } from "../state/readiness.js";
import { isBeingReplaced } from "../state/rollouts/replacements.js";
import { hashOfLaunch, launchOf, timedRunOf } from "../state/runs/launch.js";
import { recentCrashesOf } from "../state/runs/recent-crashes.js";
import { holdsNothing, isCompletedJob, runOf, type UnitRun } from "../state/runs/run.js";
import { delaysDrain } from "../state/runs/running-jobs.js";
import { podmanName } from "../state/units/podman-name.js";
import type { ParsedUnit, UnitModels } from "../state/units/unit-models.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { blockerOf } from "./awaited-units.js";

/** Builds the API's unit information from the view. */
export class UnitReader {
  readonly #view: ClusterView;
  readonly #models: UnitModels;
  readonly #unplaced: Pick<UnplacedReasons, "reason">;

  constructor(view: ClusterView, models: UnitModels, unplaced: Pick<UnplacedReasons, "reason">) {
    this.#view = view;
    this.#models = models;
    this.#unplaced = unplaced;
  }

  names(): string[] {
    return [...this.#view.units.keys()].sort();
  }

  info(name: string): UnitInfo | undefined {
    const unit = this.#view.units.get(name)?.value;
    if (unit === undefined) return undefined;
    const parsed = this.#models.get(name, unit);
    const { model, compose, folder, oneOff, sites } = parsed;
    const containerName =
      parsed.containerName ??
      this.#view.records.keptIdentity.get(name)?.value.name ??
      quadletNameOf(parsed);
    const desired = this.#view.desired.get(name)?.value.state ?? "inactive";
    const target = this.#targetOf(name);
    const unplaced = desired === "inactive" ? undefined : this.#unplaced.reason(name);
    const global = model?.fleet.global ?? false;
    const run = runOf(this.#view, name);
    const arrival = arrivalOf(name, this.#view, this.#models);
    const isOneShot = model?.service?.type === "oneshot" && !model.service.remainAfterExit;
    const isJob = isOneShot || timedRunOf(this.#view, name) !== undefined;
    const blockedBy = run.type === "waiting" && blockerOf(name, this.#view, this.#models);
    return {
      name,
      hash: unit.hash,
      ...(unit.generation !== undefined && { generation: unit.generation }),
      desired,
      ...(global ? {} : { current: this.#current(name, run, target) }),
      description: model?.unit.description ?? "",
      global,
      ...(target === undefined ? {} : { target }),
      mayRunOn: mayRunOn(this.#view, name, { isGlobal: global, pod: model?.container?.pod?.unit }),
      ...(unplaced === undefined ? {} : { unplaced }),
      ...(arrival && {
        arrival: { from: arrival.from, isAwaited: Date.now() < arrival.awaitedUntil },
      }),
      ...(isBeingReplaced(this.#view, name) && { replacing: true }),
      ...(isJob && { job: true }),
      ...(blockedBy && { blockedBy }),
      ...(delaysDrain(name, this.#view, this.#models) && { delaysDrain: true }),
      run,
      ...(isCompletedJob(run) && { finished: true, finishedAt: run.at }),
      ...(run.type === "succeeded" && run.as === "container" && { exited: true }),
      ...(compose && { compose }),
      ...(folder && { folder }),
      ...(containerName && { containerName }),
      ...(oneOff && { oneOff }),
      ...(model?.container?.image && { image: model.container.image }),
      ...(model?.container?.discardsOutput && { discardsOutput: true }),
      ...(sites && { sites }),
      ...(model?.container?.pod && { pod: model.container.pod.unit }),
    };
  }

  /** A unit's states, by machine. */
  states(name: string): UnitStateInfo[] {
    const timer = this.timer(name);
    if (timer !== undefined) return [timer];
    const byMachine = [...(this.#view.states.get(name) ?? [])].sort(([a], [b]) => compare(a, b));
    const file = this.#view.units.get(name)?.value;
    const isGlobal = file && this.#models.get(name, file).model?.fleet.global;
    return byMachine.map(([machine, { value }]) => {
      const {
        launched,
        problem,
        gaveUp: _gaveUp,
        unprepared: _unprepared,
        hookFailure: _hookFailure,
        failingStreak: _failingStreak,
        awaitsPorts: _awaitsPorts,
        crashes: _crashes,
        done: _done,
        ended: _ended,
        notExecuted: _notExecuted,
        recovery: _recovery,
        run: _run,
        startedAt: _startedAt,
        wasStopped: _wasStopped,
        ...state
      } = value;
      const run = isGlobal && runOf(this.#view, name, machine);
      const cause = failureCauseOf(value);
      const recentCrashes = recentCrashesOf(this.#view, name, value);
      return {
        name,
        machine,
        ...state,
        readiness: readinessOf(value),
        ...(cause && { problem: problem ?? { cause } }),
        ...(launched && { launched }),
        ...(run && { run }),
        ...(recentCrashes && { recentCrashes }),
      };
    });
  }

  allStates(): UnitStateInfo[] {
    const names = new Set([...this.#view.states.keys(), ...this.#view.timers.keys()]);
    return [...names].sort().flatMap((name) => this.states(name));
  }

  /** Returns a unit's target machine, or else all machines that report the unit. */
  machinesOf(name: string): string[] {
    const target = this.#targetOf(name);
    if (target !== undefined) return [target];
    const machines = [...(this.#view.states.get(name)?.keys() ?? [])].sort();
    // A connection template runs on the machines of its socket.
    const socket = name.replace(/@\.service$/, ".socket");
    return socket === name ? machines : this.machinesOf(socket);
  }

  #targetOf(name: string): string | undefined {
    return this.timer(name)?.machine ?? this.#view.schedule.get(name)?.value.machine;
  }

  /** Returns the state of a waiting cluster-wide timer, or undefined for any other unit. */
  timer(name: string): UnitStateInfo | undefined {
    const timer = this.#view.timers.get(name)?.value;
    const machine = this.#machineOfTimers();
    if (
      timer === undefined ||
      machine === undefined ||
      timer.launch !== launchOf(this.#view, name)
    ) {
      return undefined;
    }
    return {
      name,
      machine,
      hash: hashOfLaunch(timer.launch),
      load: "loaded",
      active: "active",
      sub: "waiting",
      mainPid: 0,
      restarts: 0,
      changedAt: timer.elapsedAt ?? timer.activatedAt,
      launched: true,
      readiness: "stable",
    };
  }

  /**
   * Cluster-wide timers are shown on the engine leader's machine, or on another while that is drained.
   * A client may wait until no unit is shown on a machine that it drains.
   */
  #machineOfTimers(): string | undefined {
    const { engine, machines } = this.#view;
    if (engine === undefined) return undefined;
    const isStaying = (id: string): boolean => machines.get(id)?.value.availability !== "draining";
    if (isStaying(engine.value)) return engine.value;
    return [...machines.keys()].sort().find(isStaying) ?? engine.value;
  }

  /** fleet's current state: inactive until the target reports the unit, launched once started there. */
  #current(name: string, run: UnitRun, target: string | undefined): DesiredState {
    if (holdsNothing(run) || this.timer(name) !== undefined) return "launched";
    const state = target && this.#view.states.get(name)?.get(target)?.value;
    // The machine may still be running the previous content.
    if (!state || state.hash !== this.#view.units.get(name)?.value.hash) return "inactive";
    // That launch has ended, and a new one was requested.
    const isNext = state.ended !== undefined && state.ended !== launchOf(this.#view, name);
    return state.launched && !isNext ? "launched" : "loaded";
  }
}

/** Returns the name that a folder's container would have under Podman. */
function quadletNameOf({ folder, model }: ParsedUnit): string | undefined {
  if (!folder || model?.container === undefined) return undefined;
  return model.container.name ?? podmanName(model.name.name);
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
