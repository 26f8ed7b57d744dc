import type { AlarmType, RaisedAlarm } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { AlarmAction } from "@flotilla/kv-client/internal";
import type { Backend } from "../backend.js";

/** etcd's Maintenance.Alarm, free of any RPC library. Methods reject with KvError. */
export class AlarmService {
  readonly #backend: Backend;
  /** Pending proposals that raise an alarm, by type. */
  readonly #raising = new Map<AlarmType, Promise<unknown>>();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Lists alarms linearizably. A `member` of 0n or a null `type` matches all. */
  async list(member: bigint, type: AlarmType | null): Promise<readonly RaisedAlarm[]> {
    await this.#backend.readBarrier();
    return this.#backend.store.alarms
      .list()
      .filter((alarm) => member === 0n || alarm.member === member)
      .filter((alarm) => type === null || alarm.type === type);
  }

  /** Resolves to the alarms that changed. */
  async change(action: AlarmAction): Promise<readonly RaisedAlarm[]> {
    const { alarms } = await this.#backend.propose({ type: "alarm", change: action });
    return alarms;
  }

  /** Raises an alarm for this member. Concurrent calls share one proposal. */
  async raise(alarm: AlarmType): Promise<void> {
    const { store, memberId: member } = this.#backend;
    if (store.alarms.has(alarm, member)) return;
    const raising = this.#raising.getOrInsertComputed(alarm, () =>
      this.change({ action: "activate", member, alarm }).finally(() => this.#raising.delete(alarm)),
    );
    await raising;
  }

  /**
   * Runs a write that adds `bytes` to the store. Rejects with `no-space` while any member has that
   * alarm, and raises it if the write would exceed the quota.
   */
  ifRoom<T>(bytes: number, write: () => Promise<T>): Promise<T> {
    return this.#hasRoom(bytes) ? write() : this.#refuseIfStillFull(bytes).then(write);
  }

  #hasRoom(bytes: number): boolean {
    const { store, limits } = this.#backend;
    return !store.alarms.has("no-space") && store.dbSizeInUse + bytes <= limits.quotaBytes;
  }

  async #refuseIfStillFull(bytes: number): Promise<void> {
    const full = new KvError("no-space");
    try {
      // This member may not have applied a disarm or a compaction that another has acknowledged.
      await this.#backend.readBarrier();
      if (this.#hasRoom(bytes)) return;
      if (!this.#backend.store.alarms.has("no-space")) await this.raise("no-space");
    } catch (cause) {
      throw new KvError("no-space", full.message, { cause });
    }
    throw full;
  }

  /**
   * Unlike etcd, clears this member's NOSPACE alarm at startup if it is below its quota again,
   * after a compaction or with a larger quota.
   */
  async liftAtStart(): Promise<void> {
    const { store, limits, memberId: member } = this.#backend;
    if (!store.alarms.has("no-space", member) || store.dbSizeInUse >= limits.quotaBytes) return;
    await this.change({ action: "deactivate", member, alarm: "no-space" });
  }
}
