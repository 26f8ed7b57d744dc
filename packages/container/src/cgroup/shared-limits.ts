import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { SandboxSpec } from "../runtime.js";
import type { CgroupLayout } from "./layout.js";
import type { LimitWrite } from "./sandbox-cgroup.js";

/** The name of these limits. No unit requested them, so failures to set them are not reported. */
export const SHARED_LIMIT = "shared";

/** The share of the machine's tasks that all sandboxes together may have. */
const TASKS_SHARE = 0.8;

/** Limits on all sandboxes of a runtime together, which leave the daemon CPU time and process IDs. */
export class SharedLimits {
  readonly #layout: CgroupLayout;
  readonly #parent: string;
  readonly #relative: string;
  readonly #tasksMax = Math.floor(machineTasks() * TASKS_SHARE);
  /** With CONFIG_RT_GROUP_SCHED, a new cpu cgroup of v1 refuses real-time processes. */
  readonly #refusesRealTime: boolean;

  /** `parent` is the runtime's cgroup in the tracking hierarchy, and `relative` its path in any. */
  constructor(layout: CgroupLayout, parent: string, relative: string) {
    this.#layout = layout;
    this.#parent = parent;
    this.#relative = relative;
    const cpu = layout.controllers.get("cpu");
    this.#refusesRealTime = cpu !== undefined && existsSync(join(cpu, "cpu.rt_runtime_us"));
  }

  /** The writes for a sandbox whose cgroup is `path` below the runtime's. */
  of({ realTime }: SandboxSpec, path: string): readonly LimitWrite[] {
    const writes: LimitWrite[] = [];
    const add = (directory: string | undefined, file: string, content: string): void => {
      if (directory === undefined) return;
      writes.push({ name: SHARED_LIMIT, directory, file, content, join: join(directory, path) });
    };
    // In a cpu cgroup, any number of processes and sessions compete with the daemon as one.
    if (this.#layout.mode === "v2") add(this.#parent, "controller", "cpu");
    else if (!(realTime && this.#refusesRealTime)) add(this.#in("cpu"), "cpu.shares", "1024");
    if (this.#tasksMax > 0) add(this.#in("pids"), "pids.max", String(this.#tasksMax));
    return writes;
  }

  #in(controller: string): string | undefined {
    if (this.#layout.mode === "v2") return this.#parent;
    const mount = this.#layout.controllers.get(controller);
    return mount && join(mount, this.#relative);
  }
}

/** Returns the machine's task limit, or 0 if it cannot be read. */
function machineTasks(): number {
  const read = (name: string): number => Number(readFileSync(`/proc/sys/kernel/${name}`, "utf8"));
  try {
    return Math.min(read("pid_max"), read("threads-max"));
  } catch {
    return 0;
  }
}
