import { type Client, ClientError } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { CliError } from "../../errors.js";
import { type Container, hasProcess, machineOf } from "./containers.js";
import { ClusterPoller } from "./up/cluster-poller.js";

/** How long a stop may take beyond `--timeout`. */
export const STOP_MS = 600_000;

/**
 * Stops containers by writing their units, and waits until they are down. It skips completed jobs, whose
 * dependants need their results in order to start. `timeoutMs` overrides the time before the kill.
 */
export async function stopContainers(
  api: Client,
  given: readonly Container[],
  timeoutMs: number | undefined,
): Promise<void> {
  const containers = given.filter(({ status }) => status !== "stopped" && status !== "completed");
  if (containers.length === 0) return;

  if (timeoutMs !== undefined) {
    for (const container of containers.filter(hasProcess)) {
      await api.containers.setStopTimeout(container.unit.name, timeoutMs, machineOf(container));
    }
  }

  const names = new Set(containers.map(({ unit }) => unit.name));
  for (const name of names) await api.put(name, { desired: "loaded" }).catch(ignoreExited);
  await untilStopped(api, names, timeoutMs);
}

/** Waits until no machine runs these units. */
export async function untilStopped(
  api: Client,
  names: ReadonlySet<string>,
  timeoutMs = 0,
): Promise<void> {
  using poller = new ClusterPoller(api);
  const deadline = performance.now() + STOP_MS + timeoutMs;
  for (;;) {
    const { states } = await poller.next();
    const waiting = states.find(
      ({ name, active, launched }) =>
        names.has(name) && (launched || (active !== "inactive" && active !== "failed")),
    );
    if (waiting === undefined) break;
    if (performance.now() < deadline) continue;
    throw new CliError(`timed out waiting for ${waiting.name} to stop`, {
      code: "timeout",
      hint: "flotilla compose kill ends it at once",
    });
  }
}

/** Ignores the error for a one-off with `--rm` that has exited, and so was destroyed. */
function ignoreExited(error: unknown): void {
  if (!ClientError.is(error) || !isOneOf(error.code, ["unknown-unit", "not-launched"])) throw error;
}
