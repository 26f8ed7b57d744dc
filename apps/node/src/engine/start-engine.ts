import type { UnitModels } from "../state/unit-models.js";
import { DrainController } from "./drains/drain-controller.js";
import { Engine, type EngineOptions } from "./engine.js";
import { ExitController } from "./exits/exit-controller.js";
import type { FailoverBrake } from "./failover/failover-brake.js";
import { LeftoverStates } from "./failover/leftover-states.js";
import { parseAhead } from "./parse-ahead.js";
import { PlacementWindow } from "./placement/placement-window.js";
import { RetryController } from "./retries/retry-controller.js";
import type { RolloutGate } from "./rollouts/gate.js";
import { RolloutController } from "./rollouts/rollout-controller.js";
import { RosterController } from "./roster/roster-controller.js";
import { TimerController } from "./timers/timer-controller.js";

/** The options of {@link startEngine}. */
export interface StartEngineOptions extends EngineOptions {
  readonly models: UnitModels;
  readonly gates: readonly RolloutGate[];
  readonly brake?: FailoverBrake | undefined;
}

/** Starts an engine with the core's controllers. Features add theirs afterwards. */
export function startEngine(options: StartEngineOptions): Engine {
  const { view, planner, models, store, keys, gates, log } = options;
  const window = new PlacementWindow(view, () => performance.now());
  const prepare = parseAhead(view, models);
  const engine = new Engine({ ...options, window, prepare, log: log.child({ part: "engine" }) });
  const carryOut: Engine["carryOut"] = (...decided) => engine.carryOut(...decided);
  const known = { store, keys, view, models, planner };
  const logOf = (part: string) => log.child({ part });
  // First, so that a drain never moves a run that has just ended.
  engine.addController("exits", new ExitController({ ...known, log: logOf("exits") }));
  engine.addController("drains", new DrainController({ view, planner, models, carryOut }));
  const rollouts = new RolloutController({ ...known, gates, log: logOf("rollout") });
  engine.addController("rollouts", rollouts);
  engine.addController("retries", new RetryController({ ...known, log: logOf("retries") }));
  engine.addController("timers", new TimerController({ ...known, log: logOf("timers") }));
  engine.addController("roster", new RosterController(known));
  const silentMachines = (): string[] => options.brake?.silentMachines() ?? [];
  engine.addController("leftovers", new LeftoverStates({ ...known, silentMachines }));
  return engine;
}
