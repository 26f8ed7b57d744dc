// Starts containers by writing their units, for those that no planner is responsible for.
import type { Context } from "../../context.js";
import { type Container, containersOf, hasProcess } from "../compose/containers.js";
import type { DeployedService } from "../compose/deployed.js";
import { startContainers } from "../compose/start-containers.js";
import { stopContainers } from "../compose/stop-containers.js";
import { reachOf, requireReached, track, withoutReport } from "../compose/unreachable.js";
import { readSnapshot } from "../compose/up/cluster-poller.js";
import { muted } from "./shared.js";

/** Starts those containers that do not run. */
export async function startUnits(context: Context, all: readonly Container[]): Promise<void> {
  const idle = all.filter(isIdle);
  // A one-off that has exited is still active.
  const exited = idle.filter(({ state }) => state?.sub === "exited");
  await stopContainers(context.api, exited, 0);
  await startContainers(muted(context), asServices(idle), idle);
}

/** Stops containers, and starts them again. */
export async function restartUnits(
  context: Context,
  containers: readonly Container[],
  timeoutMs: number | undefined,
): Promise<void> {
  if (containers.length === 0) return;
  await refuseRestart(context, containers);
  await stopContainers(context.api, containers, timeoutMs);

  // The start needs the new states, under the names that the user knows.
  const names = new Map(containers.map(({ unit, name }) => [unit.name, name]));
  const snapshot = await readSnapshot(context.api);
  const stopped = containersOf(asServices(containers), snapshot).map((container) => ({
    ...container,
    name: names.get(container.unit.name) ?? container.name,
  }));
  await startUnits(context, stopped);
}

/** Throws if one of these containers would be stopped and not start again. */
async function refuseRestart({ api }: Context, all: readonly Container[]): Promise<void> {
  const running = all.filter(hasProcess).filter(({ unit }) => unit.desired === "launched");
  for (const { unit } of running) {
    // This changes nothing, but fails if the caller may not start the container again.
    await api.put(unit.name, { desired: "launched" });
  }

  const reaches = await reachOf(api, all);
  const findMissed = track(api, withoutReport(reaches));
  requireReached("restart", await findMissed());
}

/** Tells whether a start has an effect on a container. */
function isIdle(container: Container): boolean {
  return !hasProcess(container) || container.status === "stopping";
}

function asServices(containers: readonly Container[]): DeployedService[] {
  const units = new Map(containers.map(({ service, unit }) => [unit, service]));
  return [...units].map(([unit, service]) => ({ service, units: [unit], instances: [unit] }));
}
