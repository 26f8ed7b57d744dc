import type { KeyValue } from "@flotilla/kv";
import { NodeError } from "../../../errors.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { storesPrefix } from "../../../state/units/container-stores.js";
import { noneUnder, unchanged } from "../../../state/writes/registry.js";
import { keyIdOf } from "../cluster-key.js";
import type { Sealer } from "../sealer.js";

/** A page has at most 16 MiB. */
const PAGE_SIZE = 32;
/** The characters of base64 that encode a sealed value's header. */
const HEADER_CHARACTERS = 12;

/** The inputs of {@link reencrypt}. */
export interface ReencryptOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly sealer: Sealer;
  /** The IDs of the retired keys. */
  readonly retired: readonly string[];
  readonly signal: AbortSignal;
}

/**
 * Encrypts again every value of a retired key. Values are recognized by their header, so there is no
 * list of features to keep. `unreadable` has the paths of those that are damaged or whose key is lost.
 */
export async function reencrypt(
  options: ReencryptOptions,
): Promise<{ readonly found: number; readonly unreadable: readonly string[] }> {
  const { store, keys, sealer, retired, signal } = options;
  const unreadable: string[] = [];
  let found = 0;
  for await (const { key, value, modRevision, lease } of privateValues(options)) {
    const stored = Buffer.from(value);
    const isRetired = (sealed: Uint8Array): boolean => retired.includes(keyIdOf(sealed) ?? "");
    const isBase64 = isRetired(
      Buffer.from(stored.toString("ascii", 0, HEADER_CHARACTERS), "base64"),
    );
    if (!isBase64 && !isRetired(stored)) continue;
    const name = Buffer.from(key).toString();
    const plain = await sealer
      .unseal(name, isBase64 ? Buffer.from(stored.toString(), "base64") : stored)
      .catch((error: unknown) => {
        if (!NodeError.is(error) || error.code !== "bad-request") throw error;
        unreadable.push(name.slice(keys.privatePrefix.length));
      });
    if (plain === undefined) continue;
    found++;
    const sealed = Buffer.from(await sealer.seal(name, plain));
    const request = {
      key,
      lease,
      value: isBase64 ? Buffer.from(sealed.toString("base64")) : sealed,
    };
    const compare = [unchanged(name, modRevision)];
    await store.txn({ compare, success: [{ type: "put", request }] }, { signal });
  }
  return { found, unreadable };
}

/** Lists the private prefix, except for the keys that containers write. */
async function* privateValues({
  store,
  keys,
  signal,
}: ReencryptOptions): AsyncGenerator<Awaited<ReturnType<KeyValue["range"]>>["kvs"][number]> {
  const all = noneUnder(keys.privatePrefix);
  const skipped = noneUnder(storesPrefix(keys));
  for (const [first, rangeEnd] of [
    [all.key, skipped.key],
    [skipped.rangeEnd!, all.rangeEnd!],
  ] as const) {
    for (let from = first; ;) {
      const { kvs, more } = await store.range(from, { rangeEnd, limit: PAGE_SIZE, signal });
      yield* kvs;
      if (!more) break;
      from = Buffer.concat([kvs.at(-1)!.key, Buffer.of(0)]);
    }
  }
}
