import {
  blockDeviceWeight,
  type DeviceSetting,
  deviceLatency,
  deviceLimit,
  deviceWeight,
} from "../keys/device-types.js";
import { blockWeight, boolean, weight } from "../keys/scalar-types.js";
import type { ValueType } from "../keys/value-type.js";
import type { DeviceLimits, ResourceControl } from "../types.js";
import { defined } from "./defined.js";
import type { Settings } from "./settings.js";

type DeviceLimit = Exclude<keyof DeviceLimits, "path">;
type DeviceKey = readonly [DeviceLimit, string, ValueType<readonly DeviceSetting<number>[]>];

const DEVICE_KEYS: readonly DeviceKey[] = [
  ["weight", "IODeviceWeight", deviceWeight],
  ["readBytesMax", "IOReadBandwidthMax", deviceLimit],
  ["writeBytesMax", "IOWriteBandwidthMax", deviceLimit],
  ["readsMax", "IOReadIOPSMax", deviceLimit],
  ["writesMax", "IOWriteIOPSMax", deviceLimit],
  ["latencyTargetMs", "IODeviceLatencyTargetSec", deviceLatency],
];

/** The cgroup v1 keys. */
const OLD_DEVICE_KEYS: readonly DeviceKey[] = [
  ["weight", "BlockIODeviceWeight", blockDeviceWeight],
  ["readBytesMax", "BlockIOReadBandwidth", deviceLimit],
  ["writeBytesMax", "BlockIOWriteBandwidth", deviceLimit],
];

/** The default weight is 500 in cgroup v1 and 100 in v2. */
const OLD_WEIGHT_SCALE = 5;

/** Reads the IO*= keys, falling back to the legacy BlockIO*= keys if none is set. */
export function readIoControl(
  settings: Settings,
  section: string,
): Pick<ResourceControl, "ioWeight" | "ioDevices"> {
  const isNew =
    settings.last(boolean, section, "IOAccounting") === true ||
    ["IOWeight", "StartupIOWeight", ...DEVICE_KEYS.map(([, key]) => key)].some((key) =>
      settings.fills(section, key),
    );
  if (isNew) {
    const devices = readDevices(settings, section, DEVICE_KEYS);
    return { ...defined("ioWeight", settings.last(weight, section, "IOWeight")), ...devices };
  }
  const old = settings.last(blockWeight, section, "BlockIOWeight");
  const { ioDevices } = readDevices(settings, section, OLD_DEVICE_KEYS);
  return {
    ...defined("ioWeight", old && fromOldWeight(old)),
    ...defined(
      "ioDevices",
      ioDevices?.map((one) => ({
        ...one,
        ...defined("weight", one.weight && fromOldWeight(one.weight)),
      })),
    ),
  };
}

function fromOldWeight(old: number): number {
  return Math.floor(old / OLD_WEIGHT_SCALE);
}

/** Collects the limits per device. For each key, the last value wins. */
function readDevices(
  settings: Settings,
  section: string,
  keys: readonly DeviceKey[],
): Pick<ResourceControl, "ioDevices"> {
  const found = new Map<string, Partial<Record<DeviceLimit, number>>>();
  for (const [limit, key, type] of keys) {
    for (const { device, value } of settings.list(type, section, key)) {
      found.set(device, { ...found.get(device), [limit]: value });
    }
  }
  const devices = [...found].map(([path, limits]) => {
    const finite = Object.entries(limits).filter(([, value]) => Number.isFinite(value));
    return { path, ...Object.fromEntries(finite) };
  });
  const limited = devices.filter((one) => Object.keys(one).length > 1);
  return limited.length === 0 ? {} : { ioDevices: limited };
}
