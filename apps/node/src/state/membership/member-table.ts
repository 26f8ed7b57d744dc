import type { Compare, KeyValue } from "@flotilla/kv";
import * as v from "valibot";
import { NodeError } from "../../errors.js";
import { type JoinTokenRecord, JoinTokenRecordSchema } from "../../pki/join-token.js";
import type { RegistryKeys } from "../keys.js";
import { decodeRecord, encodeRecord, type Records, textOf } from "../records.js";
import { noneUnder, putOp } from "../writes/registry.js";

export type MemberRecord = Records["member"];

/** Member records by machine ID, including those of removed machines. */
export type Members = ReadonlyMap<string, MemberRecord>;

/** Every conflict means that another change succeeded, so this many joins can run concurrently. */
const ATTEMPTS_MAX = 100;

/** Returns the store key of a join token. With an empty ID, it is the prefix of all tokens. */
export function joinTokenKey(keys: RegistryKeys, id: string): string {
  return `${keys.privatePrefix}pki/join-tokens/${id}`;
}

/** Returns undefined if the value is damaged. */
export function decodeJoinToken(value: Uint8Array): JoinTokenRecord | undefined {
  try {
    return v.parse(JoinTokenRecordSchema, JSON.parse(Buffer.from(value).toString("utf8")));
  } catch {
    return undefined;
  }
}

/** Returns the managers that have not been removed. */
export function managersOf(members: Members): [id: string, record: MemberRecord][] {
  return [...members].filter(([, { role, removed }]) => role === "manager" && removed !== true);
}

/** Linearizable reads and serialized writes of the member records. */
export class MemberTable {
  readonly #store: KeyValue;
  readonly #keys: RegistryKeys;
  /** The records of the last read, by their text. Each join and check-in reads all of them. */
  #decoded = new Map<string, MemberRecord>();

  constructor(store: KeyValue, keys: RegistryKeys) {
    this.#store = store;
    this.#keys = keys;
  }

  async list(signal: AbortSignal): Promise<Members> {
    return (await this.#read(signal)).members;
  }

  /**
   * Writes the record that `decide` returns, provided that no member has changed since it was called.
   * Otherwise `decide` is called again. Returns the members after the write, and its revision.
   */
  async update(
    id: string,
    decide: (members: Members) => MemberRecord | Promise<MemberRecord>,
    signal: AbortSignal,
  ): Promise<{
    readonly members: Members;
    readonly record: MemberRecord;
    readonly revision: number;
  }> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const { members, revision } = await this.#read(signal);
      const record = await decide(members);
      if (record === members.get(id)) return { members, record, revision: 0 };
      const unchanged: Compare = {
        ...noneUnder(this.#keys.of("member", "")),
        target: "mod",
        result: "less",
        revision: revision + 1,
      };
      const put = putOp(this.#keys.of("member", id), encodeRecord("member", record));
      const result = await this.#store.txn({ compare: [unchanged], success: [put] }, { signal });
      if (result.succeeded) {
        return { members: members.set(id, record), record, revision: result.revision };
      }
    }
    throw new NodeError("store-unavailable", "cannot update members: too many concurrent changes");
  }

  async #read(
    signal: AbortSignal,
  ): Promise<{ members: Map<string, MemberRecord>; revision: number }> {
    const prefix = this.#keys.of("member", "");
    const { kvs, revision } = await this.#store.range(prefix, { prefix: true, signal });
    const members = new Map<string, MemberRecord>();
    const decoded = new Map<string, MemberRecord>();
    for (const { key, value } of kvs) {
      const id = Buffer.from(key).toString("utf8").slice(prefix.length);
      const text = textOf(value);
      const record = this.#decoded.get(text) ?? decodeRecord("member", value);
      if (record === undefined) {
        throw new NodeError("failed", `cannot read the member record of machine ${id}`, {
          hint: "it is damaged, or a newer flotillad wrote it; upgrade this machine",
        });
      }
      members.set(id, record);
      decoded.set(text, record);
    }
    this.#decoded = decoded;
    return { members, revision };
  }
}
