import { PodController } from "../features/pods/controller/pod-controller.js";
import { Binder } from "../features/volumes/controller/binder.js";
import { MoveDuty } from "../features/volumes/controller/move-duty.js";
import type { UnitModels } from "../state/unit-models.js";
import { DrainDuty } from "./drains/drain-duty.js";
import { Engine, type EngineOptions } from "./engine.js";
import { RetryDuty } from "./retries/retry-duty.js";
import { RolloutDuty } from "./rollouts/rollout-duty.js";
import { RosterDuty } from "./roster/roster-duty.js";
import { TimerDuty } from "./timers/timer-duty.js";

/** An engine with everything that is its business while it leads. */
export function startEngine(options: EngineOptions & { readonly models: UnitModels }): Engine {
  const { view, planner, models, store, keys, log } = options;
  const volumes = { ...options, log: log.child({ part: "volumes" }) };
  const binder = new Binder(volumes);
  const beforePlan = (leadership: number): Promise<void> => binder.run(leadership);
  const engine = new Engine({ ...options, beforePlan, log: log.child({ part: "engine" }) });
  const carryOut: Engine["carryOut"] = (...decided) => engine.carryOut(...decided);
  const known = { store, keys, view, models, planner };
  engine.addDuty("drains", new DrainDuty({ view, planner, models, carryOut }));
  engine.addDuty("rollouts", new RolloutDuty({ ...known, log: log.child({ part: "rollout" }) }));
  engine.addDuty("pods", new PodController({ ...known, log: log.child({ part: "pods" }) }));
  engine.addDuty("retries", new RetryDuty({ ...known, log: log.child({ part: "retries" }) }));
  engine.addDuty("timers", new TimerDuty({ ...known, log: log.child({ part: "timers" }) }));
  engine.addDuty("roster", new RosterDuty(known));
  engine.addDuty("moves", new MoveDuty(volumes));
  return engine;
}
