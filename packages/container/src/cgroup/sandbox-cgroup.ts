import { type FSWatcher, watch } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { ResourceUsage } from "../runtime.js";
import { parseCpuCounters } from "./cpu-counters.js";
import { SHARED_LIMIT } from "./shared-limits.js";
import { childCgroups, killCgroup, removeTree } from "./tree.js";
import { readCounters, usageOf, withoutIdleCache } from "./usage.js";

/** A cgroup stays busy for a moment after its last process is reaped. */
const REMOVE_TRIES = 200;
const REMOVE_PAUSE_MS = 5;
const OOM_POLL_MS = 2_000;

/** A limit as the helper writes it, and the cgroup that a process must join for it to apply. */
export interface LimitWrite {
  /** The name to report if it cannot be enforced. */
  readonly name: string;
  readonly directory: string;
  readonly file: string;
  readonly content: string;
  readonly join: string;
}

interface CgroupFields {
  readonly track: string;
  readonly accounting: string | undefined;
  readonly limits: readonly LimitWrite[];
  readonly shared?: readonly LimitWrite[];
  readonly ignored: readonly string[];
  readonly everywhere: readonly string[];
}

/** One sandbox's directories in the cgroup hierarchies. The helper creates and removes them. */
export class SandboxCgroup {
  /** The directory whose members are the sandbox's processes. */
  readonly track: string;
  /**
   * The cgroup to join for accounting: CPU time in v1, or memory in v2, where it equals `track`.
   */
  readonly accounting: string | undefined;
  readonly limits: readonly LimitWrite[];
  /** The limits on all sandboxes of the runtime together. */
  readonly shared: readonly LimitWrite[];
  /** Where a container runtime may have made cgroups for it. */
  readonly everywhere: readonly string[];
  #ignored: readonly string[];
  #oomBaseline = 0;
  readonly #oomKillsByCgroup = new Map<string, number>();
  #oomWatch: FSWatcher | undefined;
  #oomPoll: NodeJS.Timeout | undefined;
  #wasKilled = false;

  constructor(fields: CgroupFields) {
    this.track = fields.track;
    this.accounting = fields.accounting;
    this.limits = fields.limits;
    this.shared = fields.shared ?? [];
    this.everywhere = fields.everywhere;
    this.#ignored = fields.ignored;
  }

  /** Limits that this machine cannot enforce. */
  get ignored(): readonly string[] {
    return this.#ignored;
  }

  /** True if an OOM kill counter is available. */
  get limitsMemory(): boolean {
    return this.#memoryDirectory !== undefined;
  }

  /** Whether {@link kill} was used: clone3 into such a cgroup is fatal to the child on Linux 6.18. */
  get wasKilled(): boolean {
    return this.#wasKilled;
  }

  /** Records the limits that the helper could not write. */
  refuse(names: readonly string[]): void {
    this.#ignored = [...new Set([...this.#ignored, ...names])].filter(
      (name) => name !== SHARED_LIMIT,
    );
  }

  /** Forgets the OOM kills so far. */
  async resetOom(): Promise<void> {
    this.#oomBaseline = await this.#oomKills();
  }

  async oomKilled(): Promise<boolean> {
    return (await this.#oomKills()) > this.#oomBaseline;
  }

  /**
   * Calls `report` for earlier and later OOM kills. Cgroup v1 has no file to watch, so its counter
   * is polled while `polls` returns true.
   */
  followOom(report: () => void, polls: () => boolean = () => false): void {
    if (this.#oomWatch !== undefined || this.#oomPoll !== undefined) return;
    let seen = this.#oomBaseline;
    const poll = async (): Promise<void> => {
      const kills = await this.#oomKills();
      if (kills <= seen) return;
      seen = kills;
      report();
    };
    if (this.accounting !== this.track) {
      if (this.limitsMemory)
        this.#oomPoll = setInterval(() => polls() && poll(), OOM_POLL_MS).unref();
      return;
    }
    try {
      // It changes for other reasons, too, at most every 10 ms.
      this.#oomWatch = watch(join(this.track, "memory.events"), { persistent: false }, poll);
      this.#oomWatch.on("error", () => {});
    } catch {
      // No controller for memory here, or the cgroup is gone.
      return;
    }
    void poll();
  }

  /** Stops {@link followOom}. */
  unfollowOom(): void {
    this.#oomWatch?.close();
    clearInterval(this.#oomPoll);
  }

  async stats(pids: readonly number[]): Promise<ResourceUsage> {
    const usage = await usageOf(pids);
    const cpuStat = this.#cpuStat();
    const cpu = numberIn(cpuStat, /^usage_usec (\d+)/m) ?? this.#accountedCpu();
    const memory = this.#memory();
    return {
      cpuUsec: cpu ?? usage.cpuUsec,
      memoryBytes: memory ?? usage.memoryBytes,
      tasks: usage.tasks,
      cpuCounters: parseCpuCounters(cpuStat),
    };
  }

  /** Kills every process, without the helper. */
  async kill(): Promise<void> {
    this.#wasKilled = true;
    await killCgroup(this.track);
  }

  /** Removes the directories without the helper; their processes must be gone. */
  async remove(): Promise<boolean> {
    const directories = new Set([
      this.track,
      ...this.limits.map((limit) => limit.join),
      ...this.everywhere,
    ]);
    for (let tries = 0; tries < REMOVE_TRIES; tries++) {
      const removed = await Promise.all([...directories].map(removeTree));
      if (removed.every(Boolean)) return true;
      await delay(REMOVE_PAUSE_MS);
    }
    return false;
  }

  get #memoryDirectory(): string | undefined {
    const limit = this.limits.find(
      ({ name, file }) => file.startsWith("memory.") && !this.#ignored.includes(name),
    );
    return limit?.join ?? (this.accounting === this.track ? this.track : undefined);
  }

  async #oomKills(): Promise<number> {
    const directory = this.#memoryDirectory;
    if (directory === undefined) return 0;
    const total = readNumber(join(directory, "memory.events"), /^oom_kill (\d+)/m);
    if (total !== undefined) return total;
    // v1 counts a kill only in the victim's own cgroup, which may be one that runc made.
    for (const name of [".", ...(await childCgroups(directory))]) {
      const file = join(directory, name, "memory.oom_control");
      const kills = readNumber(file, /^oom_kill (\d+)/m);
      if (kills) this.#oomKillsByCgroup.set(name, kills);
    }
    return [...this.#oomKillsByCgroup.values()].reduce((sum, kills) => sum + kills, 0);
  }

  /** Returns the lines of all CPU counters. v2 has them in one file, and v1 in one for each controller. */
  #cpuStat(): string {
    const unified = readCounters(join(this.track, "cpu.stat"));
    const texts = [unified];

    const quota = this.limits.find(({ file }) => file === "cpu.cfs_quota_us");
    if (quota) texts.push(readCounters(join(quota.join, "cpu.stat")));
    if (this.accounting && !unified.includes("user_usec")) {
      texts.push(readCounters(join(this.accounting, "cpuacct.stat")));
    }
    return texts.join("\n");
  }

  /** v1's cpuacct, in nanoseconds. */
  #accountedCpu(): number | undefined {
    if (this.accounting === undefined) return undefined;
    const usage = readNumber(join(this.accounting, "cpuacct.usage"), /^(\d+)/);
    return usage === undefined ? undefined : Math.round(usage / 1000);
  }

  #memory(): number | undefined {
    const directory = this.#memoryDirectory;
    if (directory === undefined) return undefined;
    const total =
      readNumber(join(directory, "memory.current"), /^(\d+)/) ??
      readNumber(join(directory, "memory.usage_in_bytes"), /^(\d+)/);
    if (total === undefined) return undefined;
    // In v1, only the counter with the prefix includes the cgroups below.
    const counters = readCounters(join(directory, "memory.stat"));
    const inactive =
      /^total_inactive_file (\d+)/m.exec(counters) ?? /^inactive_file (\d+)/m.exec(counters);
    return withoutIdleCache(total, Number(inactive?.[1] ?? 0));
  }
}

function readNumber(path: string, pattern: RegExp): number | undefined {
  return numberIn(readCounters(path), pattern);
}

function numberIn(text: string, pattern: RegExp): number | undefined {
  const match = pattern.exec(text)?.[1];
  return match === undefined ? undefined : Number(match);
}
