import { setTimeout as sleep } from "node:timers/promises";
import type { LocalSupervisor } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import { workersAmong } from "../../state/ordering/stop-order.js";
import { volumesOf } from "../../state/placement/ties.js";

/** How long a machine's shutdown lets workers go first. The other units need the rest of its 150 s. */
const WORKERS_MS = 60_000;
const POLL_MS = 100;

/**
 * Resolves once the workers that share a volume with a unit have stopped. A shutdown takes all units away
 * at once, but the volume cannot leave before its last user, so the unit may as well serve until then.
 */
export async function workersHaveStopped(
  unit: UnitModel,
  supervisor: Pick<LocalSupervisor, "list">,
  modelOf: (name: string) => UnitModel | undefined,
): Promise<void> {
  const running = (): string[] =>
    supervisor
      .list()
      .filter(({ active }) => active !== "inactive" && active !== "failed")
      .map(({ name }) => name);
  const volumes = volumesOf(unit);
  const workers = workersAmong(running().flatMap((name) => modelOf(name) ?? []))
    .filter((worker) => volumesOf(worker).some((volume) => volumes.includes(volume)))
    .map(({ name }) => name.name);
  if (workers.includes(unit.name.name)) return;
  const deadline = performance.now() + WORKERS_MS;
  while (performance.now() < deadline && running().some((name) => workers.includes(name))) {
    await sleep(POLL_MS);
  }
}
