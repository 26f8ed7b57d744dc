import { existsSync } from "node:fs";
import { parseBoolean } from "@flotilla/units";
import { text } from "./files.js";

/** Marker files of container managers, with their systemd-detect-virt(1) names. */
const CONTAINER_FILES = [
  ["/run/.containerenv", "podman"],
  ["/.dockerenv", "docker"],
] as const;

/** Firmware vendor strings, with their systemd-detect-virt(1) names. */
const VENDORS: readonly (readonly [pattern: RegExp, name: string])[] = [
  [/KVM|OpenStack/, "kvm"],
  [/Amazon EC2/, "amazon"],
  [/VMware|VMW/, "vmware"],
  [/innotek GmbH|VirtualBox/, "oracle"],
  [/Xen/, "xen"],
  [/Bochs/, "bochs"],
  [/Parallels/, "parallels"],
  [/BHYVE/, "bhyve"],
  [/Hyper-V/, "microsoft"],
  [/Apple Virtualization/, "apple"],
  [/QEMU/, "qemu"],
];

/**
 * ConditionVirtualization=: a boolean, `vm`, `container` or a name. A container inside a VM counts
 * only as a container.
 */
export function isVirtualized(argument: string): boolean {
  if (argument === "private-users")
    return !/^\s*0\s+0\s+4294967295$/m.test(text("/proc/self/uid_map"));
  const container = containerName();
  const machine = container === undefined ? machineName() : undefined;
  const wanted = parseBoolean(argument);
  if (wanted !== undefined) return wanted === ((container ?? machine) !== undefined);
  if (argument === "container") return container !== undefined;
  if (argument === "vm") return machine !== undefined;
  return argument === (container ?? machine);
}

function containerName(): string | undefined {
  const content =
    text("/run/host/container-manager") ||
    text("/run/systemd/container") ||
    (/(?:^|\0)container=([^\0]*)/.exec(text("/proc/1/environ"))?.[1] ?? "");
  const name = content.trim();
  const file = CONTAINER_FILES.find(([path]) => existsSync(path))?.[1];
  // OCI runtimes set only the generic value "oci".
  if (name !== "" && name !== "oci") return name;
  return file ?? (name === "oci" ? "container-other" : undefined);
}

/** Returns the CPU feature flags from /proc/cpuinfo. */
export function cpuFlags(): readonly string[] {
  return /^flags\s*: (.*)$/m.exec(text("/proc/cpuinfo"))?.[1]?.split(" ") ?? [];
}

function machineName(): string | undefined {
  const firmware = ["product_name", "sys_vendor", "board_vendor", "bios_vendor"]
    .map((name) => text(`/sys/class/dmi/id/${name}`))
    .join("\n");
  const vendor = VENDORS.find(([pattern]) => pattern.test(firmware))?.[1];
  const hasKvm = text("/sys/devices/system/clocksource/clocksource0/available_clocksource");
  // The firmware says QEMU both with and without KVM.
  if ((vendor === undefined || vendor === "qemu") && /kvm-clock/.test(hasKvm)) return "kvm";
  return vendor ?? (cpuFlags().includes("hypervisor") ? "vm-other" : undefined);
}
