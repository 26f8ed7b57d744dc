import { setTimeout as delay } from "node:timers/promises";
import { conflict } from "../context.js";
import { type CopyName, newCopyId } from "../copies.js";
import type { LocalVolumes } from "../local-volumes.js";
import { cgroupOf, freezeCgroups, snapshotFrozen } from "./freezer.js";
import type { Snapshot, SnapshotPool } from "./pool.js";

/** A snapshot itself needs only metadata. */
const NEEDED_BYTES = 16 << 20;
/** Attempts at a capture during which a unit starts or stops. */
const ATTEMPTS = 3;
/** The supervisor learns of an exit a moment after the process has gone. */
const EXIT_NOTICE_MS = 100;

/** Units that are frozen. */
export interface Frozen {
  /** Resolves to the length of the pause in milliseconds. Rejects if a unit started during it. */
  thaw(): Promise<number>;
}

/** Takes snapshots of several copies at one instant. */
export class Capturer {
  readonly #pool: SnapshotPool;
  readonly #local: LocalVolumes;
  readonly #pidOf: (unit: string) => number;
  /** One capture must not thaw the units of another. Those without a common unit do not wait. */
  readonly #turns = new Set<{
    readonly units: () => readonly string[];
    readonly over: Promise<void>;
  }>();

  /** `pidOf` returns a unit's main process, or 0. */
  constructor(pool: SnapshotPool, local: LocalVolumes, pidOf: (unit: string) => number) {
    this.#pool = pool;
    this.#local = local;
    this.#pidOf = pidOf;
  }

  /** The snapshots are synced. If it fails, none remains. It fails unless the pool has `freeBytes`. */
  async capture(
    copies: readonly CopyName[],
    group: string,
    freeBytes: number = NEEDED_BYTES,
  ): Promise<Snapshot[]> {
    const release = await this.#awaitTurn(() => this.#writers(copies).map(([unit]) => unit));
    try {
      await this.#pool.reserve(freeBytes);
      return await this.#capture(copies, group);
    } finally {
      release();
    }
  }

  /** Freezes the units that `units` lists. Captures that would freeze one of them wait for the thaw. */
  async freeze(units: () => readonly string[]): Promise<Frozen> {
    const release = await this.#awaitTurn(units);
    return this.#freeze(units, release).catch((error: unknown) => {
      release();
      throw error;
    });
  }

  /** Resolves once nothing else may freeze one of these units. The result ends the turn. */
  async #awaitTurn(units: () => readonly string[]): Promise<() => void> {
    const rival = () => {
      const own = this.#turns.size === 0 ? [] : units();
      return [...this.#turns].find((turn) => turn.units().some((unit) => own.includes(unit)));
    };
    for (let other = rival(); other !== undefined; other = rival()) await other.over;
    const { promise: over, resolve: end } = Promise.withResolvers<void>();
    const turn = { units, over };
    this.#turns.add(turn);
    return () => {
      this.#turns.delete(turn);
      end();
    };
  }

  async #freeze(units: () => readonly string[], release: () => void): Promise<Frozen> {
    for (let attempt = 1; ; attempt++) {
      const writers = this.#withPids(units());
      const isStable = (): boolean => `${this.#withPids(units())}` === `${writers}`;
      // A process that has gone since cannot have written, because its cgroup was frozen.
      const hasNewWriter = (): boolean =>
        this.#withPids(units()).some(([, pid]) => writers.every(([, known]) => known !== pid));
      try {
        const cgroups = await Promise.all(writers.map((writer) => cgroupOf(...writer)));
        const since = performance.now();
        const thaw = await freezeCgroups(cgroups);
        return {
          async thaw() {
            const isSpoilt = hasNewWriter();
            await thaw().finally(release);
            if (isSpoilt) throw conflict("a container started meanwhile", "try again");
            return writers.length === 0 ? 0 : performance.now() - since;
          },
        };
      } catch (error) {
        await delay(EXIT_NOTICE_MS);
        if (attempt >= ATTEMPTS || isStable()) throw error;
      }
    }
  }

  async #capture(copies: readonly CopyName[], group: string): Promise<Snapshot[]> {
    const pool = this.#pool;
    for (const copy of copies) {
      if (!(await pool.holds(copy))) throw withoutSnapshots(copy.name);
      await pool.directoryOf(copy.name, group);
    }
    // A snapshot first writes out the dirty data, and frozen units would wait for that.
    if (this.#writers(copies).length > 0) await pool.btrfs("filesystem", "sync", pool.directory);
    for (let attempt = 1; ; attempt++) {
      const id = newCopyId();
      const snapshots = copies.map(({ name }) => ({ name, group, id }));
      const pairs = copies.map(
        (copy) => [pool.subvolumeOf(copy), pool.pathOf({ ...copy, group, id })] as const,
      );
      const writers = this.#writers(copies);
      const isStable = (): boolean => `${this.#writers(copies)}` === `${writers}`;
      try {
        const cgroups = await Promise.all(writers.map((writer) => cgroupOf(...writer)));
        await snapshotFrozen(cgroups, pairs);
        if (isStable()) return snapshots;
        throw conflict("cannot take snapshots: the volumes' units keep restarting", "stop them");
      } catch (error) {
        const mayRetry = attempt < ATTEMPTS && !isStable();
        for (const snapshot of snapshots) await pool.delete(snapshot);
        if (!mayRetry) throw error;
      }
    }
  }

  /** One snapshot is atomic by itself, so only several need their units frozen. */
  #writers(copies: readonly CopyName[]): [unit: string, pid: number][] {
    if (copies.length < 2) return [];
    return this.#withPids([...new Set(copies.flatMap((copy) => this.#local.usersOf(copy)))]);
  }

  #withPids(units: readonly string[]): [unit: string, pid: number][] {
    const all = units.map((unit): [string, number] => [unit, this.#pidOf(unit)]);
    return all.filter(([, pid]) => pid > 0);
  }
}

/** Returns the error for a volume that is not on btrfs. */
export function withoutSnapshots(name: string): Error {
  return conflict(
    `volume ${name} is a plain directory, which has no snapshots`,
    `set x-flotilla: { snapshots: true } on the volume, or VolumePolicy=${name} snapshots=yes in its unit`,
  );
}
