import type { KeptJob } from "../jobs/ordering.js";
import type { AdoptableState, Runtime } from "../runtime.js";

/** A unit's handover state: its newest definition and its type-specific state. */
export interface KeptUnit {
  readonly content: string;
  readonly loadedAt: number;
  /** The template of a per-connection instance. */
  readonly ofTemplate?: string;
  readonly state: unknown;
  /** The notes are of a newer format, or damaged. `state` is then undefined. */
  readonly isUnreadable?: boolean;
}

/** The handover state of an earlier supervisor. */
export interface KeptUnits {
  readonly units: ReadonlyMap<string, KeptUnit>;
  readonly jobs: readonly KeptJob[];
}

/**
 * The format of a service's state. A note without a version has format 1. Raise the number only if
 * an older supervisor would misread the state; it ignores fields that it does not know. All other
 * notes may only gain fields: unlike a service's, their state cannot be inferred from a sandbox.
 */
export const STATE_VERSION = 2;

const UNIT = "unit ";
const STATE = "state ";
const JOBS = "jobs";

/**
 * Writes handover state as notes, which the runtime keeps as long as the processes they describe.
 * Does nothing if the runtime does not support notes.
 */
export class HandoverWriter {
  readonly #note: ((key: string, value: string) => void) | undefined;
  readonly #last = new Map<string, string>();

  constructor(runtime: Runtime) {
    this.#note = runtime.note;
  }

  unit(name: string, kept: Omit<KeptUnit, "state" | "isUnreadable">): void {
    this.#write(`${UNIT}${name}`, kept);
  }

  state(name: string, state: unknown): void {
    this.#write(`${STATE}${name}`, state);
  }

  jobs(jobs: readonly KeptJob[]): void {
    this.#write(JOBS, jobs);
  }

  forget(name: string): void {
    for (const key of [`${UNIT}${name}`, `${STATE}${name}`]) {
      this.#last.delete(key);
      this.#note?.(key, "");
    }
  }

  /**
   * Resolves once this tick's notes have been sent, so that killing this process cannot lose them.
   */
  async sent(): Promise<void> {
    if (this.#note) await new Promise<void>((resolve) => process.nextTick(resolve));
  }

  #write(key: string, value: unknown): void {
    if (!this.#note) return;
    const text = JSON.stringify(value);
    if (this.#last.get(key) === text) return;
    this.#last.set(key, text);
    this.#note(key, text);
  }
}

/** Reads the notes of an earlier supervisor. */
export function readKeptUnits({ notes }: AdoptableState): KeptUnits {
  const parse = (key: string): unknown => {
    const text = notes.get(key);
    try {
      return text === undefined ? undefined : JSON.parse(text);
    } catch {
      return undefined;
    }
  };
  const names = [...notes.keys()].filter((key) => key.startsWith(UNIT));
  const units = names.map((key): [string, KeptUnit] => {
    const name = key.slice(UNIT.length);
    const kept = { content: "", loadedAt: 0, ...(parse(key) as Partial<KeptUnit> | undefined) };
    const state = parse(`${STATE}${name}`) as { readonly version?: number } | null | undefined;
    const isReadable =
      state !== undefined && state !== null && (state.version ?? 1) <= STATE_VERSION;
    const isUnreadable = !isReadable && notes.has(`${STATE}${name}`);
    return [name, { ...kept, state: isReadable ? state : undefined, isUnreadable }];
  });
  const jobs = parse(JOBS);
  const known = (Array.isArray(jobs) ? (jobs as readonly KeptJob[]) : []).filter(
    // The job of a unit with unreadable state cannot be resumed at the right point.
    (job) => !units.some(([name, { isUnreadable }]) => isUnreadable && name === job.unit),
  );
  return { units: new Map(units), jobs: known };
}
