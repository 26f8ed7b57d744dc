import type { AuditEntry, AuditQuery } from "@flotilla/client";
import { type KeyValue, type KeyValuePair, KvError, type RequestOp } from "@flotilla/kv";
import * as v from "valibot";
import type { RegistryKeys } from "../../state/keys.js";
import { deleteOp, putOp } from "../../state/writes/registry.js";
import { deletionsMax } from "../../store/txn-limit.js";
import { excess } from "./fair-share.js";
import { type AuditRecord, EntrySchema, LANES, type Lane, TIME_MAX } from "./records.js";

/** The number of entries that the cluster keeps in each lane. */
const KEPT: Readonly<Record<Lane, number>> = { changes: 20_000, logs: 5_000, refusals: 5_000 };
/** A full lane is cut to this part of its bound, so that it is not listed after every write. */
const TRIMMED = 0.95;
/** The number of keys that are read at a time. */
const PAGE = 1_000;

/** A query, and whether it covers the entries that belong to no project. */
export interface TrailQuery extends AuditQuery {
  readonly limit: number;
  readonly onlyProjects: boolean;
}

/**
 * The audit trail in the store. An entry's key is `audit/LANE/TIME-ID/SHARE` under the private prefix. It
 * follows from the entry, so a repeated write is harmless and a later one updates the outcome.
 */
export class Trail {
  readonly #store: KeyValue;
  readonly #prefix: string;
  readonly #kept: Readonly<Record<Lane, number>>;
  /** Lowered if the store has a small --max-request-bytes. */
  #operationsMax = Infinity;

  constructor(store: KeyValue, keys: RegistryKeys, kept: Readonly<Record<Lane, number>> = KEPT) {
    this.#store = store;
    this.#prefix = `${keys.privatePrefix}audit/`;
    this.#kept = kept;
  }

  /** Writes entries, and then removes old ones from the lanes that are full. */
  async append(records: readonly AuditRecord[], signal: AbortSignal): Promise<void> {
    const puts = records.map(({ lane, share, entry }) =>
      putOp(`${this.#keyAt(lane, entry.time)}-${entry.id}/${share}`, JSON.stringify(entry)),
    );
    await this.#commit(puts, signal);
    for (const lane of new Set(records.map((record) => record.lane)))
      await this.#trim(lane, signal);
  }

  /** Returns the most recent entries that match, oldest first. */
  async read(query: TrailQuery, signal: AbortSignal): Promise<AuditEntry[]> {
    const found: AuditEntry[] = [];
    for (const lane of LANES) {
      const enough = found.length + query.limit;
      for await (const { value } of this.#scan(lane, query, signal)) {
        const entry = select(Buffer.from(value).toString("utf8"), query);
        if (entry !== undefined && found.push(entry) >= enough) break;
      }
    }
    found.sort((a, b) => a.time - b.time || a.id.localeCompare(b.id));
    return found.slice(Math.max(0, found.length - query.limit));
  }

  #keyAt(lane: Lane, time: number): string {
    const countdown = TIME_MAX - Math.min(Math.floor(time), TIME_MAX);
    return `${this.#prefix}${lane}/${String(countdown).padStart(14, "0")}`;
  }

  /** Yields a lane's keys, newest first. It reads one member's copy, so it needs no quorum. */
  async *#scan(
    lane: Lane,
    options: Pick<AuditQuery, "since" | "until"> & { readonly keysOnly?: boolean },
    signal: AbortSignal,
  ): AsyncGenerator<KeyValuePair> {
    const { since = 0, until = TIME_MAX, keysOnly = false } = options;
    if (since > until) return;
    const page = {
      rangeEnd: `${this.#keyAt(lane, since)}~`,
      limit: PAGE,
      keysOnly,
      serializable: true,
      signal,
    };
    for (let from = this.#keyAt(lane, until); ;) {
      const { kvs, more } = await this.#store.range(from, page);
      yield* kvs;
      const last = kvs.at(-1);
      if (!more || last === undefined) return;
      from = `${Buffer.from(last.key).toString("utf8")}\0`;
    }
  }

  async #trim(lane: Lane, signal: AbortSignal): Promise<void> {
    const all = { prefix: true, countOnly: true, serializable: true, signal };
    const { count } = await this.#store.range(`${this.#prefix}${lane}/`, all);
    if (count <= this.#kept[lane]) return;
    const keys: string[] = [];
    for await (const { key } of this.#scan(lane, { keysOnly: true }, signal)) {
      keys.push(Buffer.from(key).toString("utf8"));
    }
    const surplus = keys.length - Math.floor(this.#kept[lane] * TRIMMED);
    const removed = excess(keys, surplus, (key) => key.slice(key.lastIndexOf("/")));
    await this.#commit(
      removed.map((key) => deleteOp(key)),
      signal,
    );
  }

  async #commit(operations: readonly RequestOp[], signal: AbortSignal): Promise<void> {
    for (let at = 0; at < operations.length;) {
      const size = Math.max(1, Math.min(deletionsMax(this.#store), this.#operationsMax));
      const success = operations.slice(at, at + size);
      try {
        await this.#store.txn({ compare: [], success }, { signal });
        at += size;
      } catch (error) {
        const isTooLarge = KvError.is(error) && error.code === "request-too-large";
        if (!isTooLarge || success.length === 1) throw error;
        this.#operationsMax = Math.floor(success.length / 2);
      }
    }
  }
}

/** Parses a stored entry if it matches the query. A damaged one is skipped. */
function select(text: string, query: TrailQuery): AuditEntry | undefined {
  const { project, caller, onlyProjects } = query;
  // Most entries of a long scan belong to other projects, and need not be parsed.
  if (project !== undefined && !text.includes(JSON.stringify(project))) return undefined;
  let entry: AuditEntry;
  try {
    entry = v.parse(EntrySchema, JSON.parse(text));
  } catch {
    return undefined;
  }
  if (project !== undefined && entry.project !== project) return undefined;
  if (onlyProjects && entry.project === undefined) return undefined;
  const isCaller =
    caller === undefined || entry.caller === caller || entry.caller.endsWith(` "${caller}"`);
  return isCaller ? entry : undefined;
}
