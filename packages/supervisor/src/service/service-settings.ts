import type { ServiceSection } from "@flotilla/units";
import { parseTimeSpan } from "@flotilla/units";
import type { UnitSettings } from "../settings/unit-settings.js";

/** What is done to processes whose time is up (systemd.service(5), "TimeoutStartFailureMode="). */
export type TimeoutMode = "terminate" | "abort" | "kill";

/** [Service] with what its typed model does not carry and its machine goes by. Times are milliseconds. */
export interface ServiceSettings extends ServiceSection {
  /** A start begins with the preparation phase. */
  readonly prepares?: boolean;
  /** `cgroup`: it runs as long as any of its processes does. */
  readonly exitType?: "main" | "cgroup";
  /**
   * What becomes of the rest where the kernel killed a process for want of memory; `stop` when absent.
   * `main`, the default for containers, is `continue` with the result `oom-kill` if the main process dies.
   */
  readonly oomPolicy?: "continue" | "stop" | "kill" | "main";
  readonly timeoutStartFailureMode?: TimeoutMode;
  readonly timeoutStopFailureMode?: TimeoutMode;
  /** How long a process may take to end after WatchdogSignal=; `timeoutStopMs` when absent. */
  readonly timeoutAbortMs?: number;
  /** The most that is added to `runtimeMaxMs`, by chance. */
  readonly runtimeRandomizedExtraMs?: number;
  /** In place of `killSignal` where it starts again. */
  readonly restartKillSignal?: string;
  /** In how many steps the pause before a restart grows from `restartMs` to `restartMaxDelayMs`. */
  readonly restartSteps?: number;
  readonly restartMaxDelayMs?: number;
}

export function readServiceSettings(
  service: ServiceSection,
  settings: UnitSettings,
): ServiceSettings {
  const last = <T>(key: string): T | undefined => settings.typed<T>("Service", [key]).at(-1);
  const entries = Object.entries({
    exitType: last("ExitType"),
    // What happens in the cgroups that a service makes for itself is its own business.
    oomPolicy: last("OOMPolicy") ?? (service.delegate && "continue"),
    timeoutStartFailureMode: last("TimeoutStartFailureMode"),
    timeoutStopFailureMode: last("TimeoutStopFailureMode"),
    timeoutAbortMs: last("TimeoutAbortSec"),
    runtimeRandomizedExtraMs: last("RuntimeRandomizedExtraSec"),
    restartKillSignal: last("RestartKillSignal"),
    ...restartSteps(settings),
  } satisfies { [key in keyof ServiceSettings]?: unknown });
  return {
    ...service,
    ...Object.fromEntries(entries.filter(([, value]) => value !== undefined)),
  };
}

/** They came with systemd 254, which the tables of this package's units do not know. */
function restartSteps(
  settings: UnitSettings,
): Pick<ServiceSettings, "restartSteps" | "restartMaxDelayMs"> {
  const steps = settings.written("Service", "RestartSteps").at(-1) ?? "";
  const delay = settings.written("Service", "RestartMaxDelaySec").at(-1) ?? "";
  if (!/^\d+$/.test(steps) || delay === "") return {};
  try {
    return { restartSteps: Number(steps), restartMaxDelayMs: parseTimeSpan(delay) };
  } catch {
    return {};
  }
}
