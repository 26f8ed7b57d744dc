import type { UnitModels } from "../state/units/unit-models.js";
import { DrainController } from "./drains/drain-controller.js";
import { Engine, type EngineOptions } from "./engine.js";
import { ExitController } from "./exits/exit-controller.js";
import { RunHistory } from "./exits/run-history.js";
import type { FailoverBrake } from "./failover/failover-brake.js";
import { LeftoverStates } from "./failover/leftover-states.js";
import { parseAhead } from "./parse-ahead.js";
import { PlacementWindow } from "./placement/placement-window.js";
import type { FetchImages } from "./replacements/image-fetches.js";
import { ReplacementController } from "./replacements/replacement-controller.js";
import { ShutdownGate } from "./replacements/shutdown-gate.js";
import type { Successors } from "./replacements/successors.js";
import { RetryController } from "./retries/retry-controller.js";
import type { RolloutGate } from "./rollouts/gate.js";
import { RolloutController } from "./rollouts/rollout-controller.js";
import { RosterController } from "./roster/roster-controller.js";
import { TimerController } from "./timers/timer-controller.js";

/** The options of {@link startEngine}. */
export interface StartEngineOptions extends EngineOptions {
  readonly models: UnitModels;
  readonly gates: readonly RolloutGate[];
  readonly successors: Successors;
  readonly fetchImages?: FetchImages | undefined;
  readonly brake?: FailoverBrake | undefined;
}

/** Starts an engine with the core's controllers. Features add theirs afterwards. */
export function startEngine(options: StartEngineOptions): Engine {
  const { view, planner, models, store, keys, gates, log } = options;
  const { requestBytes, presence, machineId, intervalMs, beforePlan, brake } = options;
  const window = new PlacementWindow(view, () => performance.now());
  const prepare = parseAhead(view, models);
  const logOf = (part: string) => log.child({ part });
  const { successors, fetchImages } = options;
  const shutdowns = new ShutdownGate({ view, successors });
  const afterControllers = new ReplacementController({
    store,
    keys,
    view,
    models,
    successors,
    fetchImages,
    log: logOf("replacements"),
  });
  const engine = new Engine({
    store,
    keys,
    view,
    planner,
    machineId,
    requestBytes,
    presence,
    intervalMs,
    beforePlan,
    brake,
    window,
    prepare,
    admit: (actions) => shutdowns.admit(actions),
    afterControllers,
    log: log.child({ part: "engine" }),
  });
  const carryOut: Engine["carryOut"] = (...decided) => engine.carryOut(...decided);

  // First, so that a drain never moves a run that has just ended.
  const exits = new ExitController({ store, keys, view, models, log: logOf("exits") });
  engine.addController("exits", exits);
  const history = new RunHistory({ store, keys, view, models, log: logOf("exits") });
  engine.addController("run history", history);
  const drains = new DrainController({ view, planner, models, successors, carryOut });
  engine.addController("drains", drains);
  const rollouts = new RolloutController({
    store,
    keys,
    view,
    models,
    planner,
    gates,
    successors,
    log: logOf("rollout"),
  });
  engine.addController("rollouts", rollouts);
  const retries = new RetryController({
    store,
    keys,
    view,
    models,
    planner,
    log: logOf("retries"),
  });
  engine.addController("retries", retries);
  const timers = new TimerController({ store, keys, view, models, planner, log: logOf("timers") });
  engine.addController("timers", timers);
  engine.addController("roster", new RosterController({ store, keys, view }));
  const silentMachines = (): string[] => brake?.silentMachines() ?? [];
  const leftovers = new LeftoverStates({ store, keys, view, models, silentMachines });
  engine.addController("leftovers", leftovers);
  return engine;
}
