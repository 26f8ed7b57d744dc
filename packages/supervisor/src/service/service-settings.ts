import type { ServiceSection } from "@flotilla/units";
import type { UnitSettings } from "../settings/unit-settings.js";

/** How processes are killed on timeout (systemd.service(5), "TimeoutStartFailureMode="). */
export type TimeoutMode = "terminate" | "abort" | "kill";

/**
 * The [Service] model, plus other settings that the state machine needs. Times are milliseconds.
 */
export interface ServiceSettings extends ServiceSection {
  /** A start begins with the preparation phase. */
  readonly prepares?: boolean;
  /** ExecStop= is skipped if the main process has exited. */
  readonly stopNeedsMain?: boolean;
  /** `cgroup`: it runs as long as any of its processes does. */
  readonly exitType?: "main" | "cgroup";
  /**
   * The reaction to an OOM kill of one process; `stop` if absent. `main`, the default for
   * containers, is `continue` with the result `oom-kill` if the main process dies.
   */
  readonly oomPolicy?: "continue" | "stop" | "kill" | "main";
  readonly timeoutStartFailureMode?: TimeoutMode;
  readonly timeoutStopFailureMode?: TimeoutMode;
  /** How long a process may take to end after WatchdogSignal=; `timeoutStopMs` when absent. */
  readonly timeoutAbortMs?: number;
  /** The maximum random time added to `runtimeMaxMs`. */
  readonly runtimeRandomizedExtraMs?: number;
  /** Replaces `killSignal` during a restart. */
  readonly restartKillSignal?: string;
  /** In how many steps the pause before a restart grows from `restartMs` to `restartMaxDelayMs`. */
  readonly restartSteps?: number;
  readonly restartMaxDelayMs?: number;
  /** After a run of this length, the pause is `restartMs` again. systemd has no such setting. */
  readonly restartResetMs?: number;
}

/** Docker forgets a container's backoff once it has run for this long. */
const DOCKER_RESET_MS = 10_000;

export function readServiceSettings(
  service: ServiceSection,
  settings: UnitSettings,
): ServiceSettings {
  const last = <T>(key: string): T | undefined => settings.typed<T>("Service", [key]).at(-1);
  const entries = Object.entries({
    exitType: last("ExitType"),
    // With Delegate=, OOM kills in the service's own child cgroups are left to it.
    oomPolicy: last("OOMPolicy") ?? (service.delegate && "continue"),
    timeoutStartFailureMode: last("TimeoutStartFailureMode"),
    timeoutStopFailureMode: last("TimeoutStopFailureMode"),
    timeoutAbortMs: last("TimeoutAbortSec"),
    runtimeRandomizedExtraMs: last("RuntimeRandomizedExtraSec"),
    restartKillSignal: last("RestartKillSignal"),
    restartSteps: last("RestartSteps"),
    restartMaxDelayMs: last("RestartMaxDelaySec"),
    restartResetMs: settings.keys("X-Compose").size > 0 ? DOCKER_RESET_MS : undefined,
  } satisfies { [key in keyof ServiceSettings]?: unknown });
  return {
    ...service,
    ...Object.fromEntries(entries.filter(([, value]) => value !== undefined)),
  };
}
