import type { Logger } from "pino";
import * as v from "valibot";
import { readLedger, UnitLedger } from "./unit-ledger.js";

interface Creation {
  readonly hash: string;
  /** Milliseconds since the epoch. */
  readonly at: number;
}

/** The time in which a container existed, in milliseconds since the epoch. The end is excluded. */
export interface Lifetime {
  readonly sinceMs: number;
  readonly untilMs: number;
}

const Creations = v.array(v.object({ hash: v.string(), at: v.number() }));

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
    this.set(unit, current ? [{ hash, at }, current] : [{ hash, at }]);
    return at;
  }

  /** Returns the lifetime of a unit's container with this file, or undefined if the unit is unknown. */
  lifetimeOf(unit: string, hash: string, now: number): Lifetime | undefined {
    const [current, previous] = this.get(unit) ?? [];
    if (current === undefined) return undefined;
    if (current.hash === hash) return { sinceMs: current.at, untilMs: Infinity };
    if (previous?.hash === hash) return { sinceMs: previous.at, untilMs: current.at };
    // It is yet to be created here.
    return { sinceMs: now, untilMs: Infinity };
  }
}
