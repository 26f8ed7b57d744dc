import type { ContainerSection } from "@flotilla/units";
import type { ContainerSpec, ImageIsolation, ResourceLimits } from "../runtime.js";

/** Returns the image's resource limits. Those of the unit replace them. */
export function imageLimits(isolation: ImageIsolation | undefined): ResourceLimits {
  const { memoryMaxBytes, cpuQuotaPercent } = isolation ?? {};
  return { ...(memoryMaxBytes && { memoryMaxBytes }), ...(cpuQuotaPercent && { cpuQuotaPercent }) };
}

/** Combines the unit's capabilities and filter with the image's restrictions. The unit's settings win. */
export function privilegesOf(
  container: ContainerSection,
  isolation: ImageIsolation | undefined,
): Pick<ContainerSpec, "capabilities" | "rawSockets" | "systemCalls"> {
  const { droppedCapabilities = [], systemCalls } = isolation ?? {};
  const add = container.addedCapabilities.map((one) => one.toUpperCase());
  const drop = container.droppedCapabilities.map((one) => one.toUpperCase());
  const isAdded = (name: string): boolean =>
    add.some((one) => [name, "CAP_ALL"].includes(`CAP_${one.replace(/^CAP_/, "")}`));
  return {
    capabilities: { add, drop: [...drop, ...droppedCapabilities.filter((one) => !isAdded(one))] },
    // An image's list of dropped capabilities assumes a default set without CAP_NET_RAW.
    rawSockets: droppedCapabilities.length === 0,
    ...(systemCalls && container.seccomp && { systemCalls }),
  };
}
