import type { Scheduling } from "../runtime.js";

/** The kernel's constants; see sched(7), set_mempolicy(2) and ioprio_set(2). */
const POLICIES = { other: 0, fifo: 1, rr: 2, batch: 3, idle: 5 } as const;
const RESET_ON_FORK = 0x4000_0000;
const MEMORY_MODES = ["default", "preferred", "bind", "interleave", "local"] as const;
const IO_CLASSES = ["none", "realtime", "best-effort", "idle"] as const;
const IO_CLASS_SHIFT = 13;
const IO_PRIORITY = 4;

/** The helper's `exec` settings for how a process is scheduled. */
export function schedulingSettings(scheduling: Scheduling): string[] {
  const { policy, resetOnFork, processors, memoryPolicy, timerSlackNs } = scheduling;
  const settings: string[] = [];
  if (policy !== undefined || resetOnFork) {
    const number = POLICIES[policy ?? "other"] | (resetOnFork ? RESET_ON_FORK : 0);
    const lowest = policy === "fifo" || policy === "rr" ? 1 : 0;
    settings.push("policy", `${number}:${Math.max(lowest, scheduling.priority ?? 0)}`);
  }
  if (processors && processors.length > 0) settings.push("processors", processors.join(" "));
  if (memoryPolicy !== undefined) {
    const mode = MEMORY_MODES.indexOf(memoryPolicy.mode);
    settings.push("memory-policy", [mode, ...memoryPolicy.nodes].join(" "));
  }
  if (scheduling.ioClass !== undefined || scheduling.ioPriority !== undefined) {
    const kind = IO_CLASSES.indexOf(scheduling.ioClass ?? "best-effort");
    const priority = scheduling.ioClass === "none" ? 0 : (scheduling.ioPriority ?? IO_PRIORITY);
    settings.push("io-priority", `${(kind << IO_CLASS_SHIFT) | priority}`);
  }
  if (timerSlackNs !== undefined) settings.push("timer-slack", `${timerSlackNs}`);
  return settings;
}
