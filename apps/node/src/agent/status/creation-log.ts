import type { Logger } from "pino";
import * as v from "valibot";
import { readLedger, UnitLedger } from "../host/unit-ledger.js";

const LastRunSchema = v.object({
  startedAt: v.number(),
  finishedAt: v.number(),
  exitCode: v.number(),
  oomKilledAt: v.number(),
});

/** The latest run of a container that has ended. Times are milliseconds since the epoch. */
export type LastRun = v.InferOutput<typeof LastRunSchema>;

interface Creation {
  readonly hash: string;
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** The unit had no record. An earlier release may have created the container long before `at`. */
  readonly mayBeOlder?: boolean | undefined;
  readonly lastRun?: LastRun | undefined;
}

/** The time in which a container existed, in milliseconds since the epoch. The end is excluded. */
export interface Lifetime {
  readonly sinceMs: number;
  readonly untilMs: number;
}

const Creations = v.array(
  v.object({
    hash: v.string(),
    at: v.number(),
    mayBeOlder: v.optional(v.boolean()),
    lastRun: v.optional(LastRunSchema),
  }),
);

/**
 * Records when each container was created here, newest first. A unit's containers share one journal, which
 * these times divide. The previous container is kept for the readers of its last lines.
 */
export class CreationLog extends UnitLedger<readonly Creation[]> {
  /** Reads the file of a data directory. */
  static async open(directory: string, log: Logger): Promise<CreationLog> {
    const place = { directory, name: "creations", log };
    return new CreationLog(place, await readLedger(place, Creations));
  }

  /** Notes that a unit has this file. Returns the time since which it has had it. */
  note(unit: string, hash: string, at: number): number {
    const [current] = this.get(unit) ?? [];
    if (current?.hash === hash) return current.at;

    const created = { hash, at, ...(this.get(unit) === undefined && { mayBeOlder: true }) };
    this.set(unit, current ? [created, current] : [created]);
    return at;
  }

  /** Notes how a unit's current container has ended, which a reboot would otherwise erase. */
  noteRun(unit: string, lastRun: LastRun): void {
    const [current, ...earlier] = this.get(unit) ?? [];
    if (current !== undefined) this.set(unit, [{ ...current, lastRun }, ...earlier]);
  }

  /** Returns the noted run of a unit's current container. */
  lastRunOf(unit: string): LastRun | undefined {
    return this.get(unit)?.[0]?.lastRun;
  }

  /** Notes that a unit was removed. Its empty record shows that the next container of this name is new. */
  noteRemoval(unit: string): void {
    if (this.get(unit) !== undefined) this.set(unit, []);
  }

  /** Returns the lifetime of a unit's container with this file, or undefined if the unit is unknown. */
  lifetimeOf(unit: string, hash: string, now: number): Lifetime | undefined {
    const [current, previous] = this.get(unit) ?? [];
    if (current === undefined) return undefined;
    if (current.hash === hash) return { sinceMs: startOf(current), untilMs: Infinity };
    if (previous?.hash === hash) return { sinceMs: startOf(previous), untilMs: current.at };
    // It is yet to be created here.
    return { sinceMs: now, untilMs: Infinity };
  }
}

/** A container whose creation is unknown has all earlier lines of the journal. */
function startOf({ at, mayBeOlder }: Creation): number {
  return mayBeOlder ? 0 : at;
}
