import type { SupervisorOptions } from "./options.js";
import type { UnitSettings } from "./settings/unit-settings.js";
import type { JobResult, UnitStatus } from "./types.js";
import type { CoarseChange } from "./unit.js";

/** A system action that a unit has requested (systemd.unit(5), `FailureAction=`). */
export interface EmergencyAction {
  /** The action as written. `-force` skips stopping units, and `-immediate` skips all cleanup. */
  readonly action:
    | `${"reboot" | "poweroff"}${"" | "-force" | "-immediate"}`
    | "exit"
    | "exit-force";
  readonly unit: string;
  /** The cause, such as `unit a.service failed`. */
  readonly reason: string;
  /** For `exit` and `exit-force`: the requested exit status, 0 to 255, if any. */
  readonly exitStatus?: number;
  /** For the reboot actions: the argument to reboot(2). */
  readonly rebootArgument?: string;
}

const ACTIONS = ["FailureAction", "SuccessAction", "StartLimitAction", "JobTimeoutAction"] as const;

type ActionKey = (typeof ACTIONS)[number];

/** For a process that was killed, which has no exit status. */
const STATUS_OF_KILLED = 255;

/** Forwards the actions that units request on failure, success, start limit or job timeout. */
export class EmergencyActions {
  readonly #act: SupervisorOptions["onEmergencyAction"];
  readonly #log: (unit: string, message: string) => void;

  constructor(
    act: SupervisorOptions["onEmergencyAction"],
    log: (unit: string, message: string) => void,
  ) {
    this.#act = act;
    this.#log = log;
  }

  /** Handles a unit's state change. `status` is the status after the change. */
  notify({ before, after }: CoarseChange, status: UnitStatus, settings: UnitSettings): void {
    const wasDown = before === "inactive" || before === "failed";
    const { name } = status;
    if (wasDown && after !== "inactive" && after !== "failed")
      this.#warnNotEnforced(name, settings);
    if (after === "failed" && status.result === "start-limit-hit") {
      this.#take("StartLimitAction", name, `unit ${name} hit start limit`, settings);
    }
    if (before !== "failed" && after === "failed") {
      this.#take("FailureAction", name, `unit ${name} failed`, settings, status);
    } else if (!wasDown && after === "inactive") {
      this.#take("SuccessAction", name, `unit ${name} succeeded`, settings, status);
    }
  }

  jobEnded(unit: string, result: JobResult, settings: UnitSettings): void {
    if (result === "timeout") {
      this.#take("JobTimeoutAction", unit, `job for unit ${unit} timed out`, settings);
    }
  }

  #take(
    key: ActionKey,
    unit: string,
    reason: string,
    settings: UnitSettings,
    status?: UnitStatus,
  ): void {
    const action = actionOf(settings, key);
    if (action === undefined || !this.#act) return;
    const argument = key === "JobTimeoutAction" ? "JobTimeoutRebootArgument" : "RebootArgument";
    const rebootArgument = lastOf(settings, argument);
    const exitStatus =
      status && action.startsWith("exit") ? exitStatusOf(settings, key, status) : undefined;
    this.#log(unit, `Executing ${key}=${action}: ${reason}.`);
    this.#act({
      action,
      unit,
      reason,
      ...(exitStatus !== undefined && { exitStatus }),
      ...(action.startsWith("reboot") && rebootArgument !== undefined && { rebootArgument }),
    });
  }

  /** Warns at start that the actions are not enforced, before they are needed. */
  #warnNotEnforced(unit: string, settings: UnitSettings): void {
    if (this.#act) return;
    const configured = ACTIONS.filter((key) => actionOf(settings, key) !== undefined);
    if (configured.length > 0)
      this.#log(unit, `Not enforced by this supervisor: ${configured.join(", ")}.`);
  }
}

/** Undefined for `none`. */
function actionOf(settings: UnitSettings, key: ActionKey): EmergencyAction["action"] | undefined {
  const action = lastOf(settings, key);
  return action === undefined || action === "none"
    ? undefined
    : (action as EmergencyAction["action"]);
}

/** Also reads [Service], where systemd still accepts some of these settings. */
function lastOf(settings: UnitSettings, key: string): string | undefined {
  return settings.last("Unit", key) ?? settings.last("Service", key);
}

/** Returns the configured exit status, or else that of the unit's main process. */
function exitStatusOf(
  settings: UnitSettings,
  key: ActionKey,
  { exitCode, exitSignal }: UnitStatus,
): number | undefined {
  const given = lastOf(settings, `${key}ExitStatus`);
  if (given !== undefined) return Number(given);
  return exitSignal === undefined ? exitCode : STATUS_OF_KILLED;
}
