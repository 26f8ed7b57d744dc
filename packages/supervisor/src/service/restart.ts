import type { RestartPolicy, ServiceSection } from "@flotilla/units";
import type { ProcessExit } from "../runtime.js";
import type { ServiceResult } from "../types.js";
import { matchesExitStatus } from "./exit-status.js";
import type { ServiceSettings } from "./service-settings.js";

/** How a service stopped, as input to the restart decision. */
export interface ServiceEnd {
  readonly result: ServiceResult;
  /** The main process's exit status, if there was one. */
  readonly exit: ProcessExit | undefined;
  /** True if the stop was requested. */
  readonly stopped: boolean;
}

/**
 * Decides whether to restart, from Restart=, RestartPreventExitStatus= and RestartForceExitStatus=:
 * systemd.service(5), the table "Exit causes and the effect of the Restart= settings".
 */
export function shouldRestart(
  service: Pick<ServiceSection, "restart" | "restartPreventExitStatus" | "restartForceExitStatus">,
  end: ServiceEnd,
): boolean {
  if (end.stopped) return false;
  if (end.exit && matchesExitStatus(service.restartPreventExitStatus, end.exit)) return false;
  if (end.exit && matchesExitStatus(service.restartForceExitStatus, end.exit)) return true;
  return policyRestarts(service.restart, end.result);
}

/**
 * Returns the delay before consecutive restart number `next`, in milliseconds. With RestartSteps=
 * it grows exponentially from RestartSec= to RestartMaxDelaySec=.
 */
export function restartDelay(
  {
    restartMs,
    restartSteps = 0,
    restartMaxDelayMs = Number.POSITIVE_INFINITY,
  }: Pick<ServiceSettings, "restartMs" | "restartSteps" | "restartMaxDelayMs">,
  next: number,
): number {
  const grows = restartSteps > 0 && restartMs > 0 && restartMs < restartMaxDelayMs;
  if (next <= 1 || !grows || restartMaxDelayMs === Number.POSITIVE_INFINITY) return restartMs;
  const share = Math.min(1, (next - 1) / restartSteps);
  return restartMs * (restartMaxDelayMs / restartMs) ** share;
}

function policyRestarts(policy: RestartPolicy, result: ServiceResult): boolean {
  switch (policy) {
    case "no":
      return false;
    case "always":
      return result !== "exec-condition";
    case "on-success":
      return result === "success";
    case "on-failure":
      return result !== "success" && result !== "exec-condition";
    case "on-abnormal":
      return result !== "success" && result !== "exec-condition" && result !== "exit-code";
    case "on-abort":
      return result === "signal" || result === "core-dump";
    case "on-watchdog":
      return result === "watchdog";
  }
}
