import { exec } from "./command-type.js";
import { exitStatuses, path, pidFile, socketList } from "./list-types.js";
import { busName, oomPolicy } from "./policy-types.js";
import { boolean, optionalTimeSpan, text, timeout, timeSpan, unsigned } from "./scalar-types.js";
import { type KeyTable, keys, removed, renamed } from "./value-type.js";
import {
  emergencyAction,
  exitType,
  notifyAccess,
  restartPolicy,
  serviceType,
  timeoutMode,
} from "./word-types.js";

/** The keys specific to [Service] (systemd.service(5)). */
export const SERVICE_KEYS: KeyTable = {
  ...keys(
    exec,
    `ExecCondition ExecStartPre ExecStart ExecStartPost ExecReload ExecStop ExecStopPost`,
  ),
  ...keys(timeSpan, "RestartSec RuntimeMaxSec RuntimeRandomizedExtraSec WatchdogSec"),
  // These two came with systemd 254.
  ...keys(unsigned, "RestartSteps"),
  ...keys(timeSpan, "RestartMaxDelaySec"),
  ...keys(timeout, "TimeoutStartSec TimeoutStopSec"),
  ...keys(optionalTimeSpan, "TimeoutAbortSec"),
  ...keys(busName, "BusName"),
  ...keys(socketList, "Sockets"),
  ...keys(oomPolicy, "OOMPolicy"),
  ...removed("SysVStartPriority", "Order units with Before= and After=."),
  ...removed("BusPolicy", "Use a D-Bus policy file."),
  ...keys(timeoutMode, "TimeoutStartFailureMode TimeoutStopFailureMode"),
  ...keys(unsigned, "FileDescriptorStoreMax"),
  ...keys(serviceType, "Type"),
  ...keys(exitType, "ExitType"),
  ...keys(restartPolicy, "Restart"),
  ...keys(
    boolean,
    `PermissionsStartOnly RootDirectoryStartOnly RemainAfterExit GuessMainPID NonBlocking`,
  ),
  ...keys(exitStatuses, "RestartPreventExitStatus RestartForceExitStatus SuccessExitStatus"),
  ...keys(notifyAccess, "NotifyAccess"),
  ...keys(path, "USBFunctionDescriptors USBFunctionStrings"),
  ...keys(pidFile, "PIDFile"),
  ...renamed(timeSpan, "StartLimitInterval=Unit.StartLimitIntervalSec"),
  ...renamed(unsigned, "StartLimitBurst=Unit.StartLimitBurst"),
  ...renamed(emergencyAction, "StartLimitAction=Unit.StartLimitAction"),
  ...renamed(emergencyAction, "FailureAction=Unit.FailureAction"),
  ...renamed(text, "RebootArgument=Unit.RebootArgument"),
  TimeoutSec: { type: timeout, sets: ["TimeoutStartSec", "TimeoutStopSec"] },
};
