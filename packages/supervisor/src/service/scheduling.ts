import { existsSync, readFileSync } from "node:fs";
import { parseTimeSpan } from "@flotilla/units";
import type { Scheduling } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";

/** Names indexed by their number in systemd and the kernel. Settings accept either form. */
const POLICIES = ["other", "fifo", "rr", "batch", undefined, "idle"] as const;
const IO_CLASSES = ["none", "realtime", "best-effort", "idle"] as const;
const MEMORY_MODES = ["default", "preferred", "bind", "interleave", "local"] as const;

/** The kernel's NUMA node directory. */
const NODES = "/sys/devices/system/node";

/** Reads a service's CPU, memory and I/O scheduling settings. */
export function readScheduling(settings: UnitSettings): Scheduling {
  const value = (key: string): string | undefined => settings.last("Service", key);
  const policy = choice(POLICIES, value("CPUSchedulingPolicy"));
  const ioClass = choice(IO_CLASSES, value("IOSchedulingClass"));
  const ioPriority = value("IOSchedulingPriority");
  const slack = value("TimerSlackNSec");
  const processors = numbersIn(settings, "CPUAffinity", ofNodes);
  const mode = choice(MEMORY_MODES, value("NUMAPolicy"));
  return {
    ...(policy !== undefined && { policy }),
    ...(policy !== undefined && {
      priority: settings.number("Service", "CPUSchedulingPriority", 0),
    }),
    ...(settings.flag("Service", "CPUSchedulingResetOnFork") && { resetOnFork: true }),
    ...(processors.length > 0 && { processors }),
    ...(mode !== undefined && { memoryPolicy: { mode, nodes: memoryNodes(settings) } }),
    ...(ioClass !== undefined && { ioClass }),
    ...(ioPriority !== undefined && { ioPriority: Number(ioPriority) }),
    ...(slack !== undefined && { timerSlackNs: nanoseconds(slack) }),
  };
}

function choice<T extends string | undefined>(
  names: readonly T[],
  value: string | undefined,
): T | undefined {
  return names.find((name, number) => name === value || `${number}` === value);
}

/** Expands a list of ranges. `named` returns the numbers for a keyword. */
function numbersIn(
  settings: UnitSettings,
  key: string,
  named: (settings: UnitSettings) => readonly number[],
): readonly number[] {
  const words = settings.all("Service", [key]).flatMap(({ value }) => value.split(/[\s,]+/));
  return words.flatMap((word) => (/^[a-z]/.test(word) ? named(settings) : numbersOf(word)));
}

/** `0-3` or `7`. */
function numbersOf(range: string): readonly number[] {
  const [, first = "", last = first] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? [];
  if (first === "") return [];
  return Array.from({ length: Number(last) - Number(first) + 1 }, (_, at) => Number(first) + at);
}

/** NUMAMask=. */
function memoryNodes(settings: UnitSettings): readonly number[] {
  return numbersIn(settings, "NUMAMask", () => numbersFrom(`${NODES}/online`));
}

/** Returns the CPUs that `numa` means in CPUAffinity=. */
function ofNodes(settings: UnitSettings): readonly number[] {
  return memoryNodes(settings).flatMap((node) => numbersFrom(`${NODES}/node${node}/cpulist`));
}

/** Returns none if the file is missing or empty: a kernel may lack NUMA, and a node CPUs. */
function numbersFrom(file: string): readonly number[] {
  if (!existsSync(file)) return [];
  return readFileSync(file, "utf8").trim().split(",").flatMap(numbersOf);
}

function nanoseconds(value: string): number {
  const [, bare] = /^(\d+)\s*(?:ns|nsec)?$/.exec(value) ?? [];
  return bare === undefined ? Math.round((parseTimeSpan(value) ?? 0) * 1e6) : Number(bare);
}

/** Whether the unit runs under a real-time policy, or is allowed to choose one. */
export function mayUseRealTime(settings: UnitSettings): boolean {
  const policy = settings.last("Service", "CPUSchedulingPolicy");
  const limit = settings.last("Service", "LimitRTPRIO") ?? "0";
  return policy === "fifo" || policy === "rr" || limit !== "0";
}
