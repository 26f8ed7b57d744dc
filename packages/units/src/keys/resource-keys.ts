import { addressRanges, bindRule, interfaces } from "./address-types.js";
import {
  blockDeviceWeight,
  bpfProgram,
  cpuSet,
  deviceAllow,
  deviceLatency,
  deviceLimit,
  deviceWeight,
} from "./device-types.js";
import { sliceReference } from "./list-types.js";
import { pathLines } from "./path-list-types.js";
import {
  cpuShares,
  delegate,
  disabledControllers,
  managedOom,
  oomPreference,
  pressureLimit,
} from "./policy-types.js";
import {
  blockWeight,
  boolean,
  cpuQuota,
  memoryLimit,
  optionalTimeSpan,
  signal,
  tasksLimit,
  weight,
} from "./scalar-types.js";
import { discouraged, type KeyTable, keys, removed } from "./value-type.js";
import { devicePolicy, killMode } from "./word-types.js";

/** Control group settings (systemd.resource-control(5)). */
export const RESOURCE_KEYS: KeyTable = {
  ...keys(sliceReference, "Slice"),
  ...keys(cpuSet, "AllowedCPUs StartupAllowedCPUs AllowedMemoryNodes StartupAllowedMemoryNodes"),
  ...keys(optionalTimeSpan, "CPUQuotaPeriodSec"),
  ...keys(deviceAllow, "DeviceAllow"),
  ...keys(deviceWeight, "IODeviceWeight"),
  ...keys(deviceLimit, "IOReadBandwidthMax IOWriteBandwidthMax IOReadIOPSMax IOWriteIOPSMax"),
  ...keys(deviceLatency, "IODeviceLatencyTargetSec"),
  ...keys(delegate, "Delegate"),
  ...keys(disabledControllers, "DisableControllers"),
  ...keys(addressRanges, "IPAddressAllow IPAddressDeny"),
  ...keys(pathLines, "IPIngressFilterPath IPEgressFilterPath"),
  ...keys(managedOom, "ManagedOOMSwap ManagedOOMMemoryPressure"),
  ...keys(pressureLimit, "ManagedOOMMemoryPressureLimit"),
  ...keys(oomPreference, "ManagedOOMPreference"),
  ...keys(bpfProgram, "BPFProgram"),
  ...keys(bindRule, "SocketBindAllow SocketBindDeny"),
  ...keys(interfaces, "RestrictNetworkInterfaces"),
  ...keys(boolean, `CPUAccounting MemoryAccounting IOAccounting TasksAccounting IPAccounting`),
  ...keys(weight, `CPUWeight StartupCPUWeight IOWeight StartupIOWeight `),
  ...keys(
    memoryLimit,
    `MemoryMin DefaultMemoryMin DefaultMemoryLow MemoryLow MemoryHigh MemoryMax MemorySwapMax`,
  ),
  ...keys(devicePolicy, "DevicePolicy"),
  ...keys(cpuQuota, "CPUQuota"),
  ...keys(tasksLimit, "TasksMax"),
  ...discouraged(memoryLimit, "MemoryLimit", "Use MemoryMax=."),
  ...discouraged(cpuShares, "CPUShares StartupCPUShares", "Use CPUWeight=."),
  ...keys(blockWeight, "BlockIOWeight StartupBlockIOWeight"),
  ...keys(boolean, "BlockIOAccounting"),
  ...discouraged(blockDeviceWeight, "BlockIODeviceWeight", "Use IODeviceWeight=."),
  ...discouraged(
    deviceLimit,
    "BlockIOReadBandwidth BlockIOWriteBandwidth",
    "Use IOReadBandwidthMax= and IOWriteBandwidthMax=.",
  ),
  ...removed("NetClass", "Mark packets by the control group in the firewall."),
};

/** The keys that control how processes are killed (systemd.kill(5)). */
export const KILL_KEYS: KeyTable = {
  ...keys(boolean, "SendSIGKILL SendSIGHUP"),
  ...keys(killMode, "KillMode"),
  ...keys(signal, "KillSignal RestartKillSignal FinalKillSignal WatchdogSignal"),
};
