import { aliasList, documentation, installList, path, unitList } from "./list-types.js";
import { mountedPaths } from "./path-list-types.js";
import { exitStatus, rebootArgument } from "./policy-types.js";
import { boolean, text, timeout, timeSpan, unsigned } from "./scalar-types.js";
import { type KeyTable, keys, removed, renamed } from "./value-type.js";
import {
  collectMode,
  condition,
  emergencyAction,
  isolation,
  jobMode,
  pathCondition,
  patternCondition,
} from "./word-types.js";

/** [Unit] (systemd.unit(5)). */
export const UNIT_KEYS: KeyTable = {
  ...keys(text, "Description"),
  ...keys(documentation, "Documentation"),
  ...keys(path, "SourcePath"),
  ...keys(
    unitList,
    `Requires Requisite Wants BindsTo Upholds Conflicts Before After OnSuccess OnFailure
     PropagatesReloadTo ReloadPropagatedFrom PropagatesStopTo StopPropagatedFrom PartOf
     JoinsNamespaceOf`,
  ),
  ...keys(mountedPaths, "RequiresMountsFor"),
  ...keys(timeout, "JobTimeoutSec JobRunningTimeoutSec"),
  ...keys(rebootArgument, "JobTimeoutRebootArgument RebootArgument"),
  ...keys(exitStatus, "FailureActionExitStatus SuccessActionExitStatus"),
  ...keys(
    boolean,
    `StopWhenUnneeded RefuseManualStart RefuseManualStop AllowIsolate DefaultDependencies
     IgnoreOnIsolate`,
  ),
  ...keys(emergencyAction, "JobTimeoutAction StartLimitAction FailureAction SuccessAction"),
  ...keys(timeSpan, "StartLimitIntervalSec"),
  ...keys(unsigned, "StartLimitBurst"),
  ...keys(
    pathCondition,
    `ConditionPathExists ConditionPathIsDirectory ConditionPathIsSymbolicLink
     ConditionPathIsMountPoint ConditionPathIsReadWrite ConditionPathIsEncrypted
     ConditionDirectoryNotEmpty ConditionFileNotEmpty ConditionFileIsExecutable
     ConditionNeedsUpdate AssertPathExists AssertPathIsDirectory AssertPathIsSymbolicLink
     AssertPathIsMountPoint AssertPathIsReadWrite AssertPathIsEncrypted AssertDirectoryNotEmpty
     AssertFileNotEmpty AssertFileIsExecutable AssertNeedsUpdate`,
  ),
  ...keys(patternCondition, "ConditionPathExistsGlob AssertPathExistsGlob"),
  ...keys(
    condition,
    `ConditionFirstBoot ConditionArchitecture ConditionFirmware ConditionVirtualization
     ConditionHost ConditionKernelCommandLine ConditionKernelVersion ConditionCredential
     ConditionSecurity ConditionCapability ConditionACPower ConditionMemory ConditionCPUFeature
     ConditionCPUs ConditionEnvironment ConditionUser ConditionGroup
     ConditionControlGroupController ConditionOSRelease ConditionMemoryPressure
     ConditionCPUPressure ConditionIOPressure AssertFirstBoot AssertArchitecture
     AssertVirtualization AssertHost AssertKernelCommandLine AssertKernelVersion
     AssertCredential AssertSecurity AssertCapability AssertACPower AssertMemory
     AssertCPUFeature AssertCPUs AssertEnvironment AssertUser AssertGroup
     AssertControlGroupController AssertOSRelease AssertMemoryPressure AssertCPUPressure
     AssertIOPressure`,
  ),
  ...keys(jobMode, "OnSuccessJobMode OnFailureJobMode"),
  ...keys(collectMode, "CollectMode"),
  ...renamed(timeSpan, "StartLimitInterval=StartLimitIntervalSec"),
  ...renamed(
    unitList,
    `BindTo=BindsTo PropagateReloadTo=PropagatesReloadTo PropagateReloadFrom=ReloadPropagatedFrom`,
  ),
  OnFailureIsolate: {
    type: isolation,
    renamed: "OnFailureJobMode",
    deprecated: "Use OnFailureJobMode=isolate.",
  },
  RequiresOverridable: {
    type: unitList,
    renamed: "Requires",
    warns: true,
    deprecated: "Use Requires= or Wants=.",
  },
  RequisiteOverridable: {
    type: unitList,
    renamed: "Requisite",
    warns: true,
    deprecated: "Use Requisite=.",
  },
  ...removed("IgnoreOnSnapshot", "systemd no longer supports snapshots."),
};

/** [Install] (systemd.unit(5)); read by `systemctl enable`, not when the unit runs. */
export const INSTALL_KEYS: KeyTable = {
  ...keys(aliasList, "Alias"),
  ...keys(installList, "WantedBy RequiredBy Also"),
  ...keys(text, "DefaultInstance"),
};
