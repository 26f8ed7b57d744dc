import { parseBoolean } from "@flotilla/units";
import { findSection } from "@flotilla/units/internal";
import type { UnitSettings } from "./unit-settings.js";

/** How the supervisor treats a setting. */
export type Effect =
  /** Done as systemd does it. */
  | "honoured"
  /** Ignored, with no loss of function. */
  | "harmless"
  /** The unit fails to load, because ignoring the setting would run the wrong thing. */
  | "refused"
  /** Not enforced, which the journal reports at each start. */
  | "reported";

/** Splits a whitespace-separated list of names. */
export function keys(list: string): ReadonlySet<string> {
  return new Set(list.trim().split(/\s+/));
}

const HONOURED: ReadonlySet<string> = keys(`
  Type BusName Restart RestartSec RemainAfterExit PIDFile GuessMainPID NotifyAccess NonBlocking PermissionsStartOnly
  RestartSteps RestartMaxDelaySec FileDescriptorStoreMax Sockets
  ExecCondition ExecStartPre ExecStart ExecStartPost ExecReload ExecStop ExecStopPost
  TimeoutSec TimeoutStartSec TimeoutStopSec TimeoutAbortSec RuntimeMaxSec
  RuntimeRandomizedExtraSec WatchdogSec
  TimeoutStartFailureMode TimeoutStopFailureMode ExitType
  RestartPreventExitStatus RestartForceExitStatus SuccessExitStatus
  StartLimitInterval StartLimitBurst StartLimitAction FailureAction RebootArgument

  KillMode KillSignal RestartKillSignal FinalKillSignal WatchdogSignal SendSIGKILL SendSIGHUP

  Slice Delegate DisableControllers CPUQuota CPUQuotaPeriodSec CPUWeight CPUShares AllowedCPUs AllowedMemoryNodes TasksMax OOMPolicy
  MemoryMin DefaultMemoryMin MemoryLow DefaultMemoryLow MemoryHigh MemoryMax MemoryLimit MemorySwapMax
  IOWeight IODeviceWeight IOReadBandwidthMax IOWriteBandwidthMax IOReadIOPSMax IOWriteIOPSMax
  DevicePolicy DeviceAllow IPAddressAllow IPAddressDeny SocketBindAllow SocketBindDeny IODeviceLatencyTargetSec BlockIOWeight BlockIODeviceWeight BlockIOReadBandwidth BlockIOWriteBandwidth

  WorkingDirectory RootDirectory User Group SupplementaryGroups DynamicUser UMask
  Environment EnvironmentFile PassEnvironment UnsetEnvironment ExecSearchPath
  RuntimeDirectory StateDirectory CacheDirectory LogsDirectory ConfigurationDirectory
  RuntimeDirectoryMode StateDirectoryMode CacheDirectoryMode LogsDirectoryMode
  ConfigurationDirectoryMode RuntimeDirectoryPreserve
  StandardInput StandardInputText StandardInputData StandardOutput StandardError TTYPath
  TTYReset TTYVHangup TTYVTDisallocate TTYRows TTYColumns UtmpIdentifier UtmpMode
  SyslogIdentifier SyslogLevel SyslogLevelPrefix LogLevelMax LogExtraFields
  LogRateLimitIntervalSec LogRateLimitBurst IgnoreSIGPIPE
  Nice OOMScoreAdjust IOSchedulingClass IOSchedulingPriority CPUSchedulingPolicy
  CPUSchedulingPriority CPUSchedulingResetOnFork CPUAffinity NUMAPolicy NUMAMask TimerSlackNSec CoredumpFilter
  LimitCPU LimitFSIZE LimitDATA LimitSTACK LimitCORE LimitRSS LimitNOFILE LimitAS LimitNPROC
  LimitMEMLOCK LimitLOCKS LimitSIGPENDING LimitMSGQUEUE LimitNICE LimitRTPRIO LimitRTTIME
`);

/** Honoured by the runtime as root. */
const PROTECTING: ReadonlySet<string> = keys(`
  NoNewPrivileges CapabilityBoundingSet AmbientCapabilities SecureBits KeyringMode Personality
  ProtectSystem ProtectHome ReadWritePaths ReadOnlyPaths InaccessiblePaths
  ReadWriteDirectories ReadOnlyDirectories InaccessibleDirectories
  ExecPaths NoExecPaths MountFlags RemoveIPC
  BindPaths BindReadOnlyPaths TemporaryFileSystem PrivateTmp PrivateDevices PrivateMounts
  PrivateNetwork NetworkNamespacePath PrivateIPC IPCNamespacePath PrivateUsers
  ProtectHostname ProtectClock ProtectKernelTunables ProtectKernelModules ProtectKernelLogs
  ProtectControlGroups ProtectProc ProcSubset
  SystemCallFilter SystemCallErrorNumber SystemCallArchitectures SystemCallLog
  RestrictAddressFamilies RestrictNamespaces RestrictRealtime RestrictSUIDSGID
  LockPersonality MemoryDenyWriteExecute
  LoadCredential LoadCredentialEncrypted SetCredential SetCredentialEncrypted
`);

/** Honoured only outside containers: container runtimes reset or do not support them. */
const OUTSIDE_CONTAINERS: ReadonlySet<string> = keys(`
  IgnoreSIGPIPE CPUSchedulingResetOnFork Delegate SecureBits PrivateUsers
`);

/**
 * Accounting is always on, and the machine has booted before a supervisor starts; the others are for terminals, other
 * log daemons and `systemctl clean`.
 */
const HARMLESS: ReadonlySet<string> = keys(`
  CPUAccounting MemoryAccounting IOAccounting TasksAccounting IPAccounting BlockIOAccounting
  StartupCPUWeight StartupCPUShares StartupAllowedCPUs StartupAllowedMemoryNodes StartupIOWeight StartupBlockIOWeight
  SyslogFacility LogNamespace
  TimeoutCleanSec MountAPIVFS
  Capabilities SysVStartPriority BusPolicy NetClass
`);

/** These supply the service's files. */
const REFUSED: ReadonlySet<string> = keys(`
  RootImage RootVerity RootHash RootHashSignature RootImageOptions
  MountImages ExtensionImages ExtensionDirectories
`);

/** Returns how a [Service] key is treated. Unknown keys are reported as not enforced. */
export function effectOf(key: string): Effect {
  if (HONOURED.has(key) || PROTECTING.has(key)) return "honoured";
  if (HARMLESS.has(key)) return "harmless";
  return REFUSED.has(key) ? "refused" : "reported";
}

/**
 * Returns the service's settings that are not enforced, for a warning. `protects` says whether the
 * runtime can sandbox, and `contained` whether the service runs in a container.
 */
export function missedSettings(
  settings: UnitSettings,
  { protects, contained }: { readonly protects: boolean; readonly contained: boolean },
): readonly string[] {
  const known = findSection("Service")?.keys ?? {};
  return [...settings.keys("Service")].filter((key) => {
    // A `no` needs no enforcement, and keys unknown to systemd were reported at load time.
    const value = settings.last("Service", key);
    if (!(key in known) || value === undefined || parseBoolean(value) === false) return false;
    if (contained && OUTSIDE_CONTAINERS.has(key)) return true;
    return PROTECTING.has(key) ? !protects : effectOf(key) === "reported";
  });
}
