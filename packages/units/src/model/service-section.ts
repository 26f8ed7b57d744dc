import { accountName, accountNames } from "../keys/account-types.js";
import { exec } from "../keys/command-type.js";
import {
  environment,
  environmentFiles,
  exitStatuses,
  pidFile,
  requiredPath,
  workingDirectory,
} from "../keys/list-types.js";
import { RESOURCE_LIMITS, type ResourceLimit, resourceLimit } from "../keys/resource-limit.js";
import { boolean, mode, nice, text, timeout, timeSpan, unsigned } from "../keys/scalar-types.js";
import { output } from "../keys/stdio-types.js";
import type { ValueType } from "../keys/value-type.js";
import { notifyAccess, restartPolicy, serviceType } from "../keys/word-types.js";
import type { ExitStatusSet, ServiceSection, ServiceType } from "../types.js";
import { defined } from "./defined.js";
import {
  type MachineSize,
  readKillControl,
  readResourceControl,
  TIMEOUT_MS,
} from "./resource-sections.js";
import type { Settings } from "./settings.js";

/** systemd's DefaultRestartSec=. */
const RESTART_MS = 100;

/** [Service] with systemd's defaults filled in. */
export function readServiceSection(settings: Settings, machine: MachineSize): ServiceSection {
  const type = readType(settings);
  return {
    type,
    ...readCommands(settings),
    ...readProcess(settings),
    ...readRestart(settings),
    ...readTimes(settings, type),
    ...readKillControl(settings, "Service"),
    ...readOutput(settings),
    ...readResourceControl(settings, "Service", machine),
    limits: readLimits(settings),
    notifyAccess: readNotifyAccess(settings, type),
  };
}

function last<T>(settings: Settings, type: ValueType<T>, key: string): T | undefined {
  return settings.last(type, "Service", key);
}

/**
 * Reads Type=. The default is dbus with BusName=, simple with ExecStart=, and otherwise oneshot.
 */
export function readType(settings: Settings): ServiceType {
  const type = last(settings, serviceType, "Type");
  if (type !== undefined) return type;
  if (settings.fills("Service", "BusName")) return "dbus";
  return settings.commands("Service", "ExecStart") > 0 ? "simple" : "oneshot";
}

function readCommands(settings: Settings) {
  const commands = (key: string) => settings.list(exec, "Service", key);
  return {
    execCondition: commands("ExecCondition"),
    execStartPre: commands("ExecStartPre"),
    execStart: commands("ExecStart"),
    execStartPost: commands("ExecStartPost"),
    execReload: commands("ExecReload"),
    execStop: commands("ExecStop"),
    execStopPost: commands("ExecStopPost"),
  };
}

function readProcess(settings: Settings) {
  return {
    environment: Object.fromEntries(
      settings.list(environment, "Service", "Environment").map((one) => {
        const equals = one.indexOf("=");
        return [one.slice(0, equals), one.slice(equals + 1)];
      }),
    ),
    environmentFiles: settings.list(environmentFiles, "Service", "EnvironmentFile"),
    supplementaryGroups: settings.list(accountNames, "Service", "SupplementaryGroups"),
    ...defined("workingDirectory", last(settings, workingDirectory, "WorkingDirectory")),
    ...defined("rootDirectory", last(settings, requiredPath, "RootDirectory")),
    ...defined("user", last(settings, accountName, "User")),
    ...defined("group", last(settings, accountName, "Group")),
    ...defined("uMask", last(settings, mode, "UMask")),
    ...defined("nice", last(settings, nice, "Nice")),
    ...defined("pidFile", last(settings, pidFile, "PIDFile")),
  };
}

function readRestart(settings: Settings) {
  return {
    restart: last(settings, restartPolicy, "Restart") ?? "no",
    restartMs: last(settings, timeSpan, "RestartSec") ?? RESTART_MS,
    restartPreventExitStatus: statuses(settings, "RestartPreventExitStatus"),
    restartForceExitStatus: statuses(settings, "RestartForceExitStatus"),
    successExitStatus: statuses(settings, "SuccessExitStatus"),
    remainAfterExit: last(settings, boolean, "RemainAfterExit") ?? false,
  };
}

function statuses(settings: Settings, key: string): ExitStatusSet {
  const all = new Set(settings.list(exitStatuses, "Service", key));
  const codes = [...all].filter((one) => typeof one === "number");
  return { codes, signals: [...all].filter((one) => typeof one === "string") };
}

function readTimes(settings: Settings, type: ServiceType) {
  // A oneshot service has no start timeout by default.
  const start = type === "oneshot" ? Number.POSITIVE_INFINITY : TIMEOUT_MS;
  return {
    timeoutStartMs: last(settings, timeout, "TimeoutStartSec") ?? start,
    timeoutStopMs: last(settings, timeout, "TimeoutStopSec") ?? TIMEOUT_MS,
    runtimeMaxMs: last(settings, timeSpan, "RuntimeMaxSec") ?? Number.POSITIVE_INFINITY,
    watchdogMs: last(settings, timeSpan, "WatchdogSec") ?? 0,
  };
}

/** Reads NotifyAccess=, raising `none` to `main` if the service needs notifications. */
function readNotifyAccess(settings: Settings, type: ServiceType): ServiceSection["notifyAccess"] {
  const access = last(settings, notifyAccess, "NotifyAccess") ?? "none";
  const needed =
    type === "notify" ||
    type === "notify-reload" ||
    (last(settings, timeSpan, "WatchdogSec") ?? 0) > 0 ||
    (last(settings, unsigned, "FileDescriptorStoreMax") ?? 0) > 0;
  return access === "none" && needed ? "main" : access;
}

function readOutput(settings: Settings) {
  return {
    standardOutput: last(settings, output, "StandardOutput") ?? "journal",
    standardError: last(settings, output, "StandardError") ?? "inherit",
    ...defined("syslogIdentifier", last(settings, text, "SyslogIdentifier")),
  };
}

/** The limits by name, and their keys. */
const LIMIT_KEYS = Object.keys(RESOURCE_LIMITS).map((name) => [name, `Limit${name}`] as const);

function readLimits(settings: Settings): ServiceSection["limits"] {
  const limits: Record<string, ResourceLimit> = {};
  for (const [name, key] of LIMIT_KEYS) {
    const limit = last(settings, resourceLimit, key);
    if (limit !== undefined) limits[name] = limit;
  }
  return limits;
}
