import type { LocalSupervisor, UnitStatus } from "@flotilla/supervisor";
import type { Sample, Subject } from "./sample.js";

/** The sources of {@link UnitMeter}. */
export interface UnitMeterOptions {
  readonly supervisor: Pick<LocalSupervisor, "list" | "status" | "onChange" | "content">;
  /** Returns undefined for a unit that is not the cluster's. */
  readonly subjectOf: (unit: string) => Subject | undefined;
  /** The volumes that a unit has mounted, with their sizes in bytes if those are known. */
  readonly volumesOf: (unit: string) => readonly { key: string; bytes: number | undefined }[];
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

interface Tracked {
  subject: Subject;
  content: string | undefined;
  /** The counters at the last reading. */
  cpuUsec: number | undefined;
  policyRestarts: number;
  healthRestarts: number;
  /** Since the last sample. */
  restarts: number;
  updates: number;
}

/** Turns the counters of a machine's units into samples. */
export class UnitMeter implements Disposable {
  readonly #options: UnitMeterOptions;
  readonly #tracked = new Map<string, Tracked>();
  readonly #unsubscribe: () => void;
  #sampledAt: number;

  constructor(options: UnitMeterOptions) {
    this.#options = options;
    this.#sampledAt = options.now();
    // The counters of adopted units include the time before this process.
    for (const status of options.supervisor.list()) this.#track(status, undefined);
    // A unit can restart many times between two samples, and each run has its own counters.
    this.#unsubscribe = options.supervisor.onChange((status) => void this.#track(status, 0));
  }

  /** Returns the samples since the last call. A unit with nothing to report has none. */
  async sample(): Promise<Sample[]> {
    const { supervisor, volumesOf, now } = this.#options;
    const time = now();
    const elapsedMs = Math.max(1, time - this.#sampledAt);
    this.#sampledAt = time;
    const samples: Sample[] = [];
    const counted = new Set<string>();
    for (const [unit, before] of [...this.#tracked].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const status = await supervisor.status(unit).catch(() => undefined);
      if (status === undefined) this.#tracked.delete(unit);
      const tracked = (status && this.#track(status, 0)) ?? before;
      const { subject, cpuUsec: earlier, restarts, updates } = tracked;
      const { cpuUsec, memoryBytes } = status ?? {};
      Object.assign(tracked, { cpuUsec: cpuUsec ?? earlier, restarts: 0, updates: 0 });
      if (cpuUsec === undefined && memoryBytes === undefined && restarts + updates === 0) continue;
      let disk: number | undefined;
      for (const { key, bytes } of volumesOf(unit)) {
        // A volume that several services of a project share counts once in their sum.
        const id = `${subject.project} ${key}`;
        if (bytes !== undefined && !counted.has(id)) disk = (disk ?? 0) + bytes;
        counted.add(id);
      }
      const isKnown = cpuUsec !== undefined && earlier !== undefined;
      const cpu = isKnown ? Math.round(Math.max(0, cpuUsec - earlier) / elapsedMs) : null;
      samples.push({ subject, values: [cpu, kib(memoryBytes), kib(disk), restarts, updates] });
    }
    return samples;
  }

  [Symbol.dispose](): void {
    this.#unsubscribe();
  }

  /** `cpuUsec` is the counter of a unit that is not tracked yet. */
  #track(status: UnitStatus, cpuUsec: number | undefined): Tracked | undefined {
    const { name, active, sub, restarts: policyRestarts } = status;
    const healthRestarts = status.healthFailure?.restarts ?? 0;
    const known = this.#tracked.get(name);
    const subject = this.#options.subjectOf(name);
    if (subject === undefined) return known;
    const content = this.#options.supervisor.content(name);
    if (known?.subject.created !== subject.created) {
      // The process that is stopping belongs to the name's previous unit.
      if (known && active === "deactivating") return known;
      const counters = { cpuUsec, policyRestarts, healthRestarts, restarts: 0, updates: 0 };
      return this.#tracked.set(name, { subject, content, ...counters }).get(name);
    }
    known.restarts +=
      Math.max(0, policyRestarts - known.policyRestarts) +
      Math.max(0, healthRestarts - known.healthRestarts);
    if (content !== undefined && content !== known.content) {
      if (known.content !== undefined) known.updates++;
      known.content = content;
    }
    if (active === "inactive" || active === "failed" || sub === "auto-restart") known.cpuUsec = 0;
    return Object.assign(known, { subject, policyRestarts, healthRestarts });
  }
}

/** Rounds bytes to KiB. */
export function kib(bytes: number | undefined): number | null {
  return bytes === undefined ? null : Math.round(bytes / 1024);
}
