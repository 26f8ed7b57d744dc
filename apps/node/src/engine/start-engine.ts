import type { UnitModels } from "../state/unit-models.js";
import { DrainDuty } from "./drains/drain-duty.js";
import { Engine, type EngineOptions } from "./engine.js";
import { ExitDuty } from "./exits/exit-duty.js";
import { RetryDuty } from "./retries/retry-duty.js";
import type { RolloutGate } from "./rollouts/gate.js";
import { RolloutDuty } from "./rollouts/rollout-duty.js";
import { RosterDuty } from "./roster/roster-duty.js";
import { TimerDuty } from "./timers/timer-duty.js";

/** The options of {@link startEngine}. */
export interface StartEngineOptions extends EngineOptions {
  readonly models: UnitModels;
  readonly gates: readonly RolloutGate[];
}

/** Starts an engine with the core's controllers. Features add theirs afterwards. */
export function startEngine(options: StartEngineOptions): Engine {
  const { view, planner, models, store, keys, gates, log } = options;
  const engine = new Engine({ ...options, log: log.child({ part: "engine" }) });
  const carryOut: Engine["carryOut"] = (...decided) => engine.carryOut(...decided);
  const known = { store, keys, view, models, planner };
  engine.addDuty("drains", new DrainDuty({ view, planner, models, carryOut }));
  engine.addDuty(
    "rollouts",
    new RolloutDuty({ ...known, gates, log: log.child({ part: "rollout" }) }),
  );
  engine.addDuty("retries", new RetryDuty({ ...known, log: log.child({ part: "retries" }) }));
  engine.addDuty("exits", new ExitDuty({ ...known, log: log.child({ part: "exits" }) }));
  engine.addDuty("timers", new TimerDuty({ ...known, log: log.child({ part: "timers" }) }));
  engine.addDuty("roster", new RosterDuty(known));
  return engine;
}
