import type { KeyValue, KeyValuePair } from "@flotilla/kv";
import type { RegistryKeys } from "../../state/keys.js";
import { decodeAs, type Records, textOf } from "../../state/records.js";
import type { MigrationSource, StoredRecord } from "./migration.js";

/** The keys of one request. A record may have a megabyte. */
const PAGE_KEYS = 32;

/** Returns a source that reads the store itself, because a view shows records with their upgrades. */
export function migrationSource(
  store: KeyValue,
  keys: RegistryKeys,
  signal: AbortSignal,
): MigrationSource {
  function decode<K extends keyof Records>(kind: K, kv: KeyValuePair): StoredRecord<K> | undefined {
    const value = decodeAs(keys.kinds[kind], kv.value) as Records[K] | undefined;
    if (value === undefined) return undefined;
    const key = textOf(kv.key);
    const name = key.slice(keys.of(kind, "").length);
    return { key, name, value, createRevision: kv.createRevision, modRevision: kv.modRevision };
  }

  return {
    keys,
    async *records(kind) {
      const folder = keys.of(kind, "");
      const rangeEnd = folder.replace(/\/$/, "0");
      for (let from = folder; ;) {
        const { kvs, more } = await store.range(from, { rangeEnd, limit: PAGE_KEYS, signal });
        yield* kvs.flatMap((kv) => decode(kind, kv) ?? []);
        if (!more) return;
        from = `${textOf(kvs.at(-1)!.key)}\0`;
      }
    },
    async record(kind, name) {
      const kv = await store.get(keys.of(kind, name), { signal });
      return kv === null ? undefined : decode(kind, kv);
    },
  };
}
