import type { Capability } from "@flotilla/internal";
import type { Machine } from "@flotilla/scheduler";
import { withConstantCapabilities } from "../../agent/presence/constant-capabilities.js";
import { initFacts } from "../../state/capabilities/container-init.js";
import { engineFacts } from "../../state/capabilities/docker-engine.js";
import { withFacts } from "../../state/capabilities/machine-facts.js";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { machineOf } from "../../state/placement/cluster-state.js";
import { launchOf } from "../../state/runs/launch.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { ForecastOptions } from "./forecast.js";
import { isPending, labelsOf } from "./record-helpers.js";

/** Assumed until a machine has joined. Too few would keep the pool from ever creating its first. */
const USUAL_CAPABILITIES: readonly Capability[] = ["containers", "network", "secrets"];

/** Collects the facts for a pool's forecast. */
export function forecastInput(
  pool: string,
  view: ClusterView,
  planner: ClusterPlanner,
): ForecastOptions {
  const live = [...view.machines.values()].map(({ value }) => value);
  const names = new Set(live.map(({ name }) => name));
  const pending = [...view.records.poolMachine].filter(
    ([name, { value }]) => isPending(value) && !names.has(name),
  );
  return {
    scheduler: planner.current(),
    machines: new Map(live.map((record) => [record.id, machineOf(record)])),
    pending: pending.map(([, { value }]) => newMachine(value.pool, view)),
    model: newMachine(pool, view),
    isFailing(unit) {
      const failure = view.failures.get(unit)?.value;
      return failure !== undefined && failure.launch === launchOf(view, unit);
    },
  };
}

function newMachine(name: string, view: ClusterView): Omit<Machine, "id"> {
  const pool = view.records.pool.get(name)?.value;
  if (pool === undefined) return { metadata: {}, availability: "leaving" };
  const metadata = labelsOf(name, pool);
  const { model } = view.records.poolStatus.get(name)?.value ?? {};
  if (model?.generation === pool.generation) {
    return { metadata: allFacts({ ...model, metadata }), capacity: model.capacity };
  }
  const leader = view.machines.get(view.engine?.value ?? "")?.value;
  const capabilities = withConstantCapabilities(
    [...USUAL_CAPABILITIES, ...(leader?.capabilities ?? [])],
    { isWorker: true },
  ).filter((each) => each !== "manager" && each !== "pools");
  return { metadata: allFacts({ ...leader, capabilities, metadata }), capacity: pool.size };
}

function allFacts(machine: Parameters<typeof withFacts>[0]): Machine["metadata"] {
  return { ...withFacts(machine), ...engineFacts(machine), ...initFacts(machine) };
}
