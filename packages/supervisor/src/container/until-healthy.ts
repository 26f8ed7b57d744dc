import type { ExecCommand } from "@flotilla/units";
import type { Clock } from "../clock.js";
import type { ProcessExit } from "../runtime.js";
import type { ContainerHealthCheck } from "../types.js";

/** A starting container is probed at least this often. */
const INTERVAL_MS_MAX = 500;

/**
 * Returns the command that runs a container's health check, for `LocalSupervisor.exec`.
 *
 * @example
 * ```ts
 * const { healthCheck } = (await supervisor.status("db.service")) ?? {};
 * if (healthCheck) await supervisor.exec("db.service", healthCommand(healthCheck), { signal });
 * ```
 */
export function healthCommand({ argv, isFromImage }: ContainerHealthCheck): ExecCommand {
  const [path = ""] = argv;
  const plain = { ignoreFailure: false, privileges: "default" } as const;
  return { path, argv, noEnvironmentExpansion: isFromImage, ...plain };
}

/** Notify=healthy: probes a container while `isStarting`, and resolves to whether a probe succeeded. */
export async function untilHealthy(
  check: ContainerHealthCheck,
  options: {
    readonly clock: Clock;
    readonly isStarting: () => boolean;
    readonly exec: (command: ExecCommand, signal: AbortSignal) => Promise<ProcessExit | undefined>;
  },
): Promise<boolean> {
  const { clock, isStarting, exec } = options;
  while (isStarting()) {
    const timeout = new AbortController();
    const cancel = clock.setTimer(check.timeoutMs, () => timeout.abort());
    const exit = await exec(healthCommand(check), timeout.signal).catch(() => undefined);
    cancel();
    if (exit?.type === "exited" && exit.code === 0) return true;
    if (!isStarting()) break;
    const pause = Math.min(check.intervalMs, INTERVAL_MS_MAX);
    await new Promise<void>((resolve) => clock.setTimer(pause, resolve));
  }
  return false;
}
