import type { PoolInfo, PoolMachineInfo } from "@flotilla/client";
import type { ClusterPlanner } from "../../../state/placement/cluster-planner.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { type Forecast, forecastOf } from "../forecast.js";
import { forecastInput } from "../forecast-input.js";
import { type ObservedMachine, observeMachines } from "../observe.js";
import { type Pool, problemsOf } from "../record-helpers.js";

/** The parts of the daemon that describe a pool. */
export interface PoolSources {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
}

/** Describes a pool for the API. */
export function poolInfo(name: string, pool: Pool, sources: PoolSources): PoolInfo {
  const { view, models, planner } = sources;
  const { provider, settings, secret, min, max, metadata } = pool;
  const forecast = forecastOf(forecastInput(name, view, planner));
  return {
    name,
    provider,
    settings,
    ...(secret !== undefined && { secret }),
    min,
    max,
    metadata,
    removing: pool.removing !== undefined,
    machines: observeMachines(name, view, models).map((each) => machineInfo(each, forecast)),
    problems: problemsOf(name, view).map(({ code, message, hint, retryAt }) => ({
      code,
      message,
      ...(hint !== undefined && { hint }),
      retryAt,
    })),
  };
}

function machineInfo(machine: ObservedMachine, forecast: Forecast): PoolMachineInfo {
  const { name, id, live, record } = machine;
  const { state, reason, since, server } = record;
  const keptBecause = state === "ready" ? whyKept(machine, forecast) : undefined;
  return {
    name,
    state,
    reason,
    since,
    ...(server !== undefined && { server }),
    ...(id !== undefined && { machine: id }),
    up: live !== undefined,
    ...(keptBecause !== undefined && { keptBecause }),
  };
}

function whyKept(machine: ObservedMachine, forecast: Forecast): string | undefined {
  const { protection, busy, job, live, placed } = machine;
  if (protection !== undefined || live === undefined) return protection;
  const { availability = "active" } = live;
  if (availability !== "active") return `it is ${availability}`;
  if (job !== undefined) return `the job ${job} has not finished`;
  if (busy !== undefined || placed === 0) return busy;
  return forecast.canEmpty(live.id) ? undefined : "its units do not fit on the other machines";
}
