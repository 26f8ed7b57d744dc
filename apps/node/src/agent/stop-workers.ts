import { setTimeout as sleep } from "node:timers/promises";
import type { LocalSupervisor } from "@flotilla/supervisor";
import { WORKERS_MS, workersAmong } from "../state/stop-order.js";
import type { ParsedUnit } from "../state/unit-models.js";

/**
 * Begins a shutdown with the workers of Compose projects, so that the sites serve while those finish their
 * jobs. Other units stop in the order that their After= and Before= give.
 */
export async function stopWorkers(
  supervisor: Pick<LocalSupervisor, "list" | "stop">,
  fileOf: (unit: string) => ParsedUnit | undefined,
): Promise<void> {
  const services = supervisor.list().flatMap(({ name, active }) => {
    const { model, compose } = (active === "active" && fileOf(name)) || {};
    return model && compose ? model : [];
  });
  const workers = workersAmong(services);
  if (workers.length === 0 || workers.length === services.length) return;
  const stopped = Promise.allSettled(workers.map(({ name }) => supervisor.stop(name.name)));
  await Promise.race([stopped, sleep(WORKERS_MS, undefined, { ref: false })]);
}
