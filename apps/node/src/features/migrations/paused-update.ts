/**
 * Saves the store with its latest update paused. A backup is mostly restored after a rollback, and even a
 * finished update installs its release on every machine that lacks it. The file itself must prevent that,
 * because the release that restores it may be 0.7.0.
 */
import { rm, writeFile } from "node:fs/promises";
import { type KeyValue, type KeyValuePair, type StoreMember, startStore } from "@flotilla/kv";
import { saveExport } from "../../state/cluster-export.js";
import type { RegistryKeys } from "../../state/keys.js";
import { decodeAs, encodeRecord, type Records, textOf } from "../../state/records.js";
import { saveStore } from "../../store/save-store.js";
import { halted, LATEST } from "../updates/index.js";

const REASON = "the store was restored from the backup of a migration";

/** Saves a snapshot of an embedded store. It changes the update in a copy, and leaves the store alone. */
export async function savePausedSnapshot(
  member: StoreMember,
  keys: RegistryKeys,
  file: string,
  signal: AbortSignal,
): Promise<void> {
  await using copy = await copyOf(member, `${file}.new`, signal);
  const update = await copy.local.get(keys.of("update", LATEST), { signal });
  if (update !== null) await copy.local.put(update.key, pausedValue(update, keys), { signal });
  await saveStore({ member: copy }, file, signal);
}

/** Saves the cluster's keys of an external store. */
export async function savePausedExport(
  store: KeyValue,
  keys: RegistryKeys,
  file: string,
  signal: AbortSignal,
): Promise<void> {
  const key = keys.of("update", LATEST);
  const range: KeyValue["range"] = async (...request) => {
    const page = await store.range(...request);
    const kvs = page.kvs.map((kv) =>
      textOf(kv.key) === key ? { ...kv, value: pausedValue(kv, keys) } : kv,
    );
    return { ...page, kvs };
  };
  // An export reads only ranges.
  await saveExport({ range } as KeyValue, keys, file, signal);
}

/** Returns a copy in memory. It has no listener, because it has the secrets and checks no client. */
async function copyOf(
  member: StoreMember,
  from: string,
  signal: AbortSignal,
): Promise<StoreMember> {
  try {
    await writeFile(from, member.snapshot(), { flag: "wx", mode: 0o600, signal });
    const listeners = { listenClientUrls: [], listenPeerUrls: [] };
    return await startStore({ restore: { from }, quotaBytes: Infinity, ...listeners });
  } finally {
    await rm(from, { force: true });
  }
}

function pausedValue({ value }: KeyValuePair, keys: RegistryKeys): Uint8Array {
  const update = decodeAs(keys.kinds.update, value) as Records["update"] | undefined;
  return update ? Buffer.from(encodeRecord("update", halted(update, REASON))) : value;
}
