import { exitStatuses } from "../keys/list-types.js";
import { boolean, memoryLimit, tasksLimit } from "../keys/scalar-types.js";
import { emergencyAction, exitType, killMode, restartPolicy } from "../keys/word-types.js";
import type { ServiceType } from "../types.js";
import type { MachineSize } from "./resource-sections.js";
import { readType } from "./service-section.js";
import type { Settings } from "./settings.js";

/** Runs systemd's whole-service checks. An error here makes systemd refuse the unit. */
export function checkService(settings: Settings, machine: MachineSize): void {
  const type = readType(settings);
  const hasCommand = checkCommands(type, settings);
  // A service without a command defaults to oneshot, which its author did not intend.
  const isIntended = hasCommand || settings.fills("Service", "Type");
  if (type === "oneshot" && isIntended) checkOneshot(settings);
  checkOthers(type, settings);
  if (!settings.isPlain) checkPercentages(settings, machine);
}

/** The checks of {@link checkService} that apply to a container unit, which has no ExecStart=. */
export function checkContainerService(settings: Settings, machine: MachineSize): void {
  if (settings.fills("Service", "Type") && readType(settings) === "oneshot") checkOneshot(settings);
  checkPercentages(settings, machine);
}

/** Whether systemd accepts this service, which has no ExecStart=. */
export function loadsWithoutExecStart(settings: Settings): boolean {
  return checkCommands(readType(settings), settings);
}

function refuse(
  settings: Settings,
  code: string,
  at: readonly string[],
  message: string,
  hint: string,
): void {
  settings.reportProblem({ code, severity: "error", message, hint }, at);
}

/** Checks ExecStart=. Returns false if a required command is missing or invalid. */
function checkCommands(type: ServiceType, settings: Settings): boolean {
  const starts = settings.commands("Service", "ExecStart");
  if (starts === 1) return true;
  const success = settings.last(emergencyAction, "Unit", "SuccessAction") ?? "none";
  const hint = "Add ExecStart= with the command to run.";
  const at = ["Service.Type", "Service.ExecStart"];
  if (starts > 1 && type !== "oneshot") {
    const message = `There are ${starts} ExecStart= commands, which only Type=oneshot allows.`;
    const fix = "Keep one, clear earlier ones with an empty ExecStart=, or set Type=oneshot.";
    refuse(settings, "multiple-exec-start", ["Service.ExecStart"], message, fix);
  }
  if (starts > 0) return true;
  if (settings.isBroken("Service", "ExecStart")) return false;
  if (settings.commands("Service", "ExecStop") === 0 && success === "none") {
    refuse(settings, "missing-exec-start", at, "The service has no ExecStart=.", hint);
  } else if (type !== "oneshot") {
    const message = `The service has no ExecStart=, which only Type=oneshot allows.`;
    refuse(settings, "missing-exec-start", at, message, hint);
  } else if (!remainsAfterExit(settings) && success === "none") {
    const message = "The service has no ExecStart= and would exit immediately.";
    refuse(settings, "missing-exec-start", at, message, "Add ExecStart= or RemainAfterExit=yes.");
  } else {
    return true;
  }
  return false;
}

function remainsAfterExit(settings: Settings): boolean {
  return settings.last(boolean, "Service", "RemainAfterExit") ?? false;
}

function checkOneshot(settings: Settings): void {
  const restart = settings.last(restartPolicy, "Service", "Restart");
  if (restart === "always" || restart === "on-success") {
    const message = `Type=oneshot cannot be combined with Restart=${restart}.`;
    const hint = "Use on-failure, or another Type=.";
    refuse(settings, "oneshot-restart", ["Service.Restart"], message, hint);
  }
  if (settings.list(exitStatuses, "Service", "RestartForceExitStatus").length > 0) {
    const message = "Type=oneshot cannot be combined with RestartForceExitStatus=.";
    refuse(settings, "oneshot-restart", ["Service.RestartForceExitStatus"], message, "Remove it.");
  }
  if (settings.last(exitType, "Service", "ExitType") === "cgroup") {
    const message = "Type=oneshot cannot be combined with ExitType=cgroup.";
    refuse(settings, "oneshot-exit-type", ["Service.ExitType"], message, "Remove it.");
  }
  if (settings.fills("Service", "RuntimeMaxSec")) {
    const message = "RuntimeMaxSec= has no effect with Type=oneshot.";
    const hint = "Use TimeoutStartSec=.";
    settings.reportProblem({ code: "no-effect", message, hint }, ["Service.RuntimeMaxSec"]);
  }
}

function checkOthers(type: ServiceType, settings: Settings): void {
  if (type === "dbus" && !settings.fills("Service", "BusName")) {
    const message = "Type=dbus needs a BusName=.";
    refuse(settings, "missing-bus-name", ["Service.Type"], message, "Add BusName=.");
  }
  if (type === "notify-reload") {
    const message = "Type=notify-reload needs systemd 253 or later.";
    settings.reportProblem({ code: "newer-systemd", severity: "info", message }, ["Service.Type"]);
  }
  if (!settings.fills("Service", "PAMName")) return;
  const mode = settings.last(killMode, "Service", "KillMode") ?? "control-group";
  if (mode !== "control-group" && mode !== "mixed") {
    const message = "With PAMName= the kill mode must be control-group or mixed.";
    refuse(settings, "pam-kill-mode", ["Service.KillMode"], message, "Change KillMode=.");
  }
}

/** Reports percentages that set no limit because the machine's total is unknown. */
function checkPercentages(settings: Settings, machine: MachineSize): void {
  const check = (key: string, percent: number | undefined, whole: number | undefined): void => {
    if (percent === undefined || whole !== undefined) return;
    const message = `The machine's capacity is not known here: ${key}=${percent}% sets no limit.`;
    const problem = { code: "unresolved-percentage", severity: "info", message } as const;
    settings.reportProblem(problem, [`Service.${key}`]);
  };
  const memory = settings.last(memoryLimit, "Service", "MemoryMax");
  const tasks = settings.last(tasksLimit, "Service", "TasksMax");
  check("MemoryMax", memory?.kind === "percent" ? memory.value : undefined, machine.memoryBytes);
  check("TasksMax", tasks?.kind === "percent" ? tasks.value : undefined, machine.tasks);
}
