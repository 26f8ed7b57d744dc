import { addressRanges, bindRule } from "../keys/address-types.js";
import { cpuSet, deviceAllow } from "../keys/device-types.js";
import { cpuShares, delegate, disabledControllers } from "../keys/policy-types.js";
import {
  type Amount,
  boolean,
  cpuQuota,
  memoryLimit,
  signal,
  tasksLimit,
  timeSpan,
  weight,
} from "../keys/scalar-types.js";
import type { ValueType } from "../keys/value-type.js";
import { devicePolicy, killMode } from "../keys/word-types.js";
import type { KillControl, ResourceControl, ScopeSection } from "../types.js";
import { defined } from "./defined.js";
import { readIoControl } from "./io-control.js";
import type { Settings } from "./settings.js";

/** The totals that percentages refer to. */
export interface MachineSize {
  readonly memoryBytes?: number;
  readonly tasks?: number;
}

/** The defaults of CPUWeight= and CPUShares=. */
const WEIGHT = 100;
const SHARES = 1024;

/** systemd's DefaultTimeoutStopSec=. */
export const TIMEOUT_MS = 90_000;

/** Reads the resource limits of a service, scope or slice. */
export function readResourceControl(
  settings: Settings,
  section: string,
  machine: MachineSize,
): ResourceControl {
  const tasks = resolve(settings.last(tasksLimit, section, "TasksMax"), machine.tasks);
  return {
    ...defined("cpuQuotaPercent", settings.last(cpuQuota, section, "CPUQuota")),
    ...defined("cpuQuotaPeriodMs", finite(settings.last(timeSpan, section, "CPUQuotaPeriodSec"))),
    ...defined("cpuWeight", readCpuWeight(settings, section)),
    ...defined("allowedCpus", readSet(settings, section, "AllowedCPUs")),
    ...defined("allowedMemoryNodes", readSet(settings, section, "AllowedMemoryNodes")),
    ...readMemory(settings, section, machine),
    ...defined("tasksMax", tasks),
    ...readIoControl(settings, section),
    ...readDevices(settings, section),
    ...defined("ipAddressAllow", nonEmpty(settings.list(addressRanges, section, "IPAddressAllow"))),
    ...defined("ipAddressDeny", nonEmpty(settings.list(addressRanges, section, "IPAddressDeny"))),
    ...defined("socketBindAllow", nonEmpty(settings.list(bindRule, section, "SocketBindAllow"))),
    ...defined("socketBindDeny", nonEmpty(settings.list(bindRule, section, "SocketBindDeny"))),
    ...defined(
      "disableControllers",
      joinValues(settings, section, "DisableControllers", disabledControllers),
    ),
    ...defined("delegate", joinValues(settings, section, "Delegate", delegate)),
  };
}

function nonEmpty<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length === 0 ? undefined : list;
}

/** Merges all values of a key with its type's `join`. */
function joinValues<T>(
  settings: Settings,
  section: string,
  key: string,
  type: ValueType<T>,
): T | undefined {
  const values = settings.every(type, section, key);
  return values.reduce<T | undefined>((before, next) => type.join?.(before, next), undefined);
}

function readDevices(
  settings: Settings,
  section: string,
): Pick<ResourceControl, "devicePolicy" | "deviceAllow"> {
  const policy = settings.last(devicePolicy, section, "DevicePolicy");
  const allowed = settings.list(deviceAllow, section, "DeviceAllow");
  return {
    ...((policy === "closed" || policy === "strict") && { devicePolicy: policy }),
    ...(allowed.length > 0 && {
      deviceAllow: allowed.map(({ device, value }) => ({ device, rights: value })),
    }),
  };
}

/** Reads CPUWeight=, falling back to cgroup v1's CPUShares= if no newer key is set. */
function readCpuWeight(settings: Settings, section: string): number | undefined {
  const own = settings.last(weight, section, "CPUWeight");
  if (own !== undefined || settings.fills(section, "StartupCPUWeight")) return own;
  const shares = settings.last(cpuShares, section, "CPUShares");
  return shares === undefined ? undefined : (shares * WEIGHT) / SHARES;
}

function readSet(settings: Settings, section: string, key: string): string | undefined {
  return nonEmpty(settings.list(cpuSet, section, key))?.join(",");
}

function readMemory(settings: Settings, section: string, machine: MachineSize) {
  const limit = (key: string): number | undefined =>
    resolve(settings.last(memoryLimit, section, key), machine.memoryBytes);
  const claim = (key: string): number | undefined => {
    const amount = settings.last(memoryLimit, section, key);
    return amount?.kind === "infinity"
      ? Number.POSITIVE_INFINITY
      : resolve(amount, machine.memoryBytes);
  };
  const newer = {
    ...defined("memoryMinBytes", claim("MemoryMin")),
    ...defined("memoryLowBytes", claim("MemoryLow")),
    ...defined("memoryHighBytes", limit("MemoryHigh")),
    ...defined("memoryMaxBytes", limit("MemoryMax")),
    ...defined("memorySwapMaxBytes", limit("MemorySwapMax")),
  };
  // As in systemd, MemoryLimit= applies only if none of the newer keys is set.
  const isOld = Object.keys(newer).length === 0;
  return {
    ...(isOld ? defined("memoryMaxBytes", limit("MemoryLimit")) : newer),
    ...defined("defaultMemoryMinBytes", claim("DefaultMemoryMin")),
    ...defined("defaultMemoryLowBytes", claim("DefaultMemoryLow")),
  };
}

export function readKillControl(settings: Settings, section: string): KillControl {
  return {
    killMode: settings.last(killMode, section, "KillMode") ?? "control-group",
    killSignal: settings.last(signal, section, "KillSignal") ?? "SIGTERM",
    finalKillSignal: settings.last(signal, section, "FinalKillSignal") ?? "SIGKILL",
    watchdogSignal: settings.last(signal, section, "WatchdogSignal") ?? "SIGABRT",
    sendSigkill: settings.last(boolean, section, "SendSIGKILL") ?? true,
    sendSighup: settings.last(boolean, section, "SendSIGHUP") ?? false,
  };
}

export function readScopeSection(settings: Settings, machine: MachineSize): ScopeSection {
  return {
    ...readResourceControl(settings, "Scope", machine),
    ...readKillControl(settings, "Scope"),
    runtimeMaxMs: settings.last(timeSpan, "Scope", "RuntimeMaxSec") ?? Number.POSITIVE_INFINITY,
    timeoutStopMs: settings.last(timeSpan, "Scope", "TimeoutStopSec") ?? TIMEOUT_MS,
  };
}

function finite(value: number | undefined): number | undefined {
  return value === Number.POSITIVE_INFINITY ? undefined : value;
}

function resolve(amount: Amount | undefined, whole: number | undefined): number | undefined {
  if (amount === undefined || amount.kind === "infinity") return undefined;
  if (amount.kind === "absolute") return amount.value;
  return whole === undefined ? undefined : Math.floor((whole * amount.value) / 100);
}
