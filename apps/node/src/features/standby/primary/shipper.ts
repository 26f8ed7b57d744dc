import { messageOf } from "@flotilla/internal";
import { PassLoop } from "../../../pass-loop.js";
import type { StandbyContext } from "../context.js";
import type { StandbyGroup } from "../groups.js";
import { type Progress, SNAPSHOT_GROUP } from "../records.js";
import type { SnapshotKeeper } from "../replica/keeper.js";
import { isParentRefused, type VolumeState } from "../rules.js";
import { standbyVolumes, stateOf, steadyNow } from "../state.js";
import type { VolumeLease } from "./lease.js";
import { hasSnapshot, sendSnapshot } from "./send.js";

/** From one snapshot to the next, or a fifth of max-loss if that is less. */
const INTERVAL_MS = 2_000;
const BACKOFF_MS_MAX = 30_000;
/** A volume is searched for nested subvolumes this often, and before the last transfer of a move. */
const CHECK_MS = 30_000;
/** With less free space, the pool cannot grow, and the units need the space that snapshots hold. */
const FULL_BYTES = 64 << 20;
/** In a full pool, a transfer may hold its snapshots this long, unless it serves a move. */
const KEEP_SNAPSHOTS_MS = 30_000;

/** One transfer of a group. It is aborted if `signature` no longer describes the group. */
interface Round {
  readonly signature: string;
  readonly abort: AbortController;
  readonly done: Promise<void>;
  /** When a full pool takes precedence over it. */
  readonly keepsSnapshotsUntil: number;
}

/** Ships snapshots of this machine's standby volumes. A slow standby never delays the units. */
export class Shipper implements AsyncDisposable {
  readonly #context: StandbyContext;
  readonly #lease: VolumeLease;
  readonly #keeper: SnapshotKeeper;
  readonly #isInUse: (volume: string) => boolean;
  readonly #loop: PassLoop;
  readonly #rounds = new Map<string, Round>();
  /** By volume, the last round. `isKnown` means that the standby has confirmed the shipped snapshot. */
  readonly #last = new Map<string, { signature: string; nextAt: number; isKnown: boolean }>();
  readonly #checkedAt = new Map<string, number>();
  #timer: NodeJS.Timeout | undefined;

  constructor(
    context: StandbyContext,
    lease: VolumeLease,
    keeper: SnapshotKeeper,
    isInUse: (volume: string) => boolean,
  ) {
    this.#context = context;
    this.#lease = lease;
    this.#keeper = keeper;
    this.#isInUse = isInUse;
    const { view, machineId } = context;
    const isPrimary = (): boolean => standbyVolumes(view, machineId).length > 0;
    this.#loop = new PassLoop({
      task: "schedule transfers to standbys",
      pass: async () => {
        await this.#freeSpace();
        this.#pass();
      },
      intervalMs: 2_000,
      log: context.log,
      rest: { when: () => !isPrimary() && this.#rounds.size === 0, until: [view] },
    });
    view.onChange(() => {
      if (this.#rounds.size > 0 || view.records.standbyReport.has(machineId)) this.#loop.wake();
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#loop[Symbol.asyncDispose]();
    clearTimeout(this.#timer);
    for (const { abort } of this.#rounds.values()) abort.abort();
    await Promise.all([...this.#rounds.values()].map(({ done }) => done));
  }

  #ownGroups(): StandbyGroup[] {
    const { view, groups, machineId } = this.#context;
    const isPrimary = view.connected && standbyVolumes(view, machineId).length > 0;
    return isPrimary ? groups.current().filter(({ primary }) => primary === machineId) : [];
  }

  /**
   * A snapshot holds the files that were deleted since, until the next one has been shipped. If the
   * pool is full and transfers are stuck, the snapshots go. The next transfer is then a full one.
   */
  async #freeSpace(): Promise<void> {
    const { view, volumes, log } = this.#context;
    const { pool } = volumes;
    const names = this.#ownGroups().flatMap((group) => group.volumes);
    if (names.length === 0 || (await pool.hasRoom(FULL_BYTES))) return;
    for (const name of names) {
      const round = this.#rounds.get(name);
      const standby = view.records.volume.get(name)?.value.standby?.machine ?? "";
      const isStuck = round
        ? round.keepsSnapshotsUntil < steadyNow()
        : !view.machines.has(standby) || this.#lease.progressOf(name)?.error !== undefined;
      if (!isStuck) continue;
      round?.abort.abort();
      await round?.done;
      await this.#keeper.settle(name);
      const held = await pool.list(SNAPSHOT_GROUP, name);
      if (held.length === 0) continue;
      for (const snapshot of held) await pool.delete(snapshot);
      await pool.btrfs("filesystem", "sync", pool.directory);
      log.warn({ volume: name }, "the pool is full; the standby's next transfer is a full one");
    }
  }

  #pass(): void {
    const { view } = this.#context;
    const signatures = new Set<string>();
    let nextAt = Infinity;
    for (const group of this.#ownGroups()) {
      const states = group.volumes.flatMap((name) => stateOf(view, name) ?? []);
      if (states.length < group.volumes.length) continue;
      const move = states.find((state) => state.move)?.move;
      if (move?.failover) {
        this.#release(group, move.id);
        continue;
      }
      const target = states[0]!.home.standby?.machine ?? "";
      const isAgreed = states.every(({ home }) => home.standby?.machine === target);
      if (!isAgreed || !view.machines.has(target)) continue;
      const signature = `${target} ${group.volumes} ${states.map(({ home }) => home.epoch)}`;
      signatures.add(signature);
      nextAt = Math.min(nextAt, this.#advance(group, states, target, signature));
    }
    for (const { signature, abort } of this.#rounds.values()) {
      if (!signatures.has(signature)) abort.abort();
    }
    for (const [name, { signature }] of this.#last) {
      if (!signatures.has(signature)) this.#last.delete(name);
    }
    clearTimeout(this.#timer);
    if (nextAt < Infinity) this.#timer = setTimeout(() => this.#loop.wake(), nextAt - steadyNow());
  }

  /** Reports that the units have stopped for a promotion that an operator asked for. */
  #release({ volumes }: StandbyGroup, move: string): void {
    for (const name of volumes.some(this.#isInUse) ? [] : volumes) {
      const progress = this.#lease.progressOf(name);
      if (progress === undefined || progress.move === move) continue;
      this.#lease.update(name, progress.epoch, (known) => ({ ...known, move, released: true }));
    }
  }

  /** Starts a round if one is due. Returns when to look again. */
  #advance(
    { volumes }: StandbyGroup,
    states: readonly VolumeState[],
    target: string,
    signature: string,
  ): number {
    if (volumes.some((name) => this.#rounds.has(name))) return Infinity;
    // A round deletes the older snapshots, so the store must name the one that stays.
    const isStored = volumes.every((name, i) => {
      const [own, stored] = [this.#lease.progressOf(name), states[i]!.progress];
      return own && stored && own.shipped?.snapshot === stored.shipped?.snapshot;
    });
    if (!isStored) return Infinity;
    const progress = this.#lease.progressOf(volumes[0]!)!;
    const active = states.find(({ move }) => move)?.move;
    const move =
      active?.to === target && active.volumes.some((one) => one.snapshot) ? active : undefined;
    const {
      released = false,
      failures = 0,
      rounds = 0,
    } = progress.move === move?.id ? progress : {};
    if (released) return Infinity;
    const isInUse = volumes.some(this.#isInUse);
    // The units that serve until the workers have stopped still need a current standby.
    const isFinal = move !== undefined && !move.warming && !(move.stopsFirst && isInUse);
    if (isFinal && isInUse) return steadyNow() + 50;
    const last = this.#last.get(volumes[0]!);
    const isUrgent = move !== undefined && failures === 0 && (isFinal || rounds < 2);
    if (last?.signature === signature && !isUrgent && last.nextAt > steadyNow()) return last.nextAt;

    const abort = new AbortController();
    const isKnown = last?.signature === signature && last.isKnown;
    const plan = { volumes, states, target, signature, move: move?.id, isFinal, isKnown };
    const done = this.#run(plan, abort.signal).finally(() => {
      for (const name of volumes) this.#rounds.delete(name);
      this.#loop.wake();
    });
    const keepsSnapshotsUntil = move === undefined ? steadyNow() + KEEP_SNAPSHOTS_MS : Infinity;
    for (const name of volumes)
      this.#rounds.set(name, { signature, abort, done, keepsSnapshotsUntil });
    return Infinity;
  }

  async #run(plan: RoundPlan, signal: AbortSignal): Promise<void> {
    const { volumes, states, target, signature, move, isFinal } = plan;
    const at = steadyNow();
    const outcome = await this.#ship(plan, signal).then(
      (snapshot) => ({ snapshot, error: undefined }),
      (error: unknown) => ({ snapshot: undefined, error: messageOf(error) }),
    );
    if (signal.aborted) return;
    const change = (known: Progress): Progress => {
      const { epoch, copy, writesUntil, shipped } = known;
      const { rounds = 0, failures = 0 } = known.move === move ? known : {};
      const kept = { epoch, copy, writesUntil, ...(move && { move }) };
      const { snapshot, error } = outcome;
      if (snapshot === undefined) {
        return { ...kept, ...(shipped && { shipped }), failures: failures + 1, error };
      }
      const ofMove = move && { rounds: rounds + 1, released: isFinal };
      return { ...kept, shipped: { machine: target, snapshot, at }, ...ofMove };
    };
    const before = this.#lease.progressOf(volumes[0]!)?.error;
    if (outcome.error !== undefined && outcome.error !== before) {
      this.#context.log.warn(
        { volumes, reason: outcome.error },
        "cannot ship a snapshot; retrying",
      );
    }
    volumes.forEach((name, i) => {
      this.#lease.update(name, states[i]!.home.epoch ?? 0, change);
    });
    const { failures = 0 } = this.#lease.progressOf(volumes[0]!) ?? {};
    const lossMs = Math.min(...states.map(({ home }) => home.standby?.maxLossMs ?? Infinity));
    const backoffMs = move ? 1_000 : Math.min(500 * 2 ** Math.min(failures, 6), BACKOFF_MS_MAX);
    const nextAt = failures > 0 ? steadyNow() + backoffMs : at + Math.min(INTERVAL_MS, lossMs / 5);
    this.#last.set(volumes[0]!, { signature, nextAt, isKnown: failures === 0 });
  }

  /** Returns the ID of the snapshots, once the standby has synced all of them. */
  async #ship(plan: RoundPlan, signal: AbortSignal): Promise<string> {
    const { pool, capture } = this.#context.volumes;
    const copies = plan.volumes.map((name, i) => ({ name, id: plan.states[i]!.home.id }));
    for (const copy of copies) {
      await this.#keeper.settle(copy.name);
      const isDue = steadyNow() - (this.#checkedAt.get(copy.name) ?? 0) > CHECK_MS;
      if (!(isDue || plan.isFinal) || !(await pool.holds(copy))) continue;
      const [problem] = await pool.unshippable(copy);
      if (problem !== undefined) throw new Error(`volume ${copy.name}: ${problem}`);
      this.#checkedAt.set(copy.name, steadyNow());
    }
    const shippedOf = (i: number): string | undefined =>
      plan.states[i]!.progress?.shipped?.snapshot;
    const older = await Promise.all(copies.map(({ name }) => pool.list(SNAPSHOT_GROUP, name)));
    for (const [i, snapshots] of older.entries()) {
      for (const one of snapshots) if (one.id !== shippedOf(i)) await pool.delete(one);
    }
    // It must also be taken in a full pool, because shipping it frees the previous one.
    const snapshots = await capture(copies, SNAPSHOT_GROUP, 0);
    for (const [i, snapshot] of snapshots.entries()) {
      const { home, progress } = plan.states[i]!;
      const transfer = { to: plan.target, epoch: home.epoch ?? 0, signal };
      const parent = older[i]!.find(({ id }) => id === shippedOf(i));
      const isCommon =
        parent !== undefined &&
        !isParentRefused(progress) &&
        (plan.isKnown || (await hasSnapshot(this.#context, parent, transfer)));
      await sendSnapshot(this.#context, snapshot, isCommon ? parent : undefined, transfer);
    }
    return snapshots[0]!.id;
  }
}

interface RoundPlan {
  readonly volumes: readonly string[];
  readonly states: readonly VolumeState[];
  readonly target: string;
  readonly signature: string;
  /** The ID of the planned move that the round serves. */
  readonly move: string | undefined;
  /** The units have stopped for that move. */
  readonly isFinal: boolean;
  /** The standby has confirmed the previous snapshot. */
  readonly isKnown: boolean;
}
