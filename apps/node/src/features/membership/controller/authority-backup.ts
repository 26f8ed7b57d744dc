import { sleep } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { backgroundTask } from "../../../background-task.js";
import type { Authority } from "../../../pki/authority.js";
import type { Enrollment } from "../../../pki/enrollment.js";
import { generationOf } from "../../../pki/succession.js";
import type { RegistryKeys } from "../../../state/keys.js";
import type { Sealer } from "../../secrets/index.js";

const RETRY_MS_FIRST = 1_000;
/** Also the interval between checks, because the cluster key can be reset. */
const RETRY_MS_MAX = 600_000;

/** The store key of the encrypted CA that signs machines' certificates. */
export function authorityBackupKey(keys: RegistryKeys): string {
  return `${keys.privatePrefix}pki/authority`;
}

/** The store key of the encrypted new CA during a rotation. */
export function nextAuthorityKey(keys: RegistryKeys): string {
  return `${keys.privatePrefix}pki/next-authority`;
}

/** Reads the CA from the store. Returns undefined if it has none, and rejects if the key is wrong. */
export async function readAuthorityBackup(
  store: KeyValue,
  keys: RegistryKeys,
  unseal: Sealer["unseal"],
  storeKey: string = authorityBackupKey(keys),
): Promise<Authority | undefined> {
  const stored = await store.get(storeKey);
  if (stored === null) return undefined;
  return JSON.parse(
    Buffer.from(await unseal(storeKey, stored.value)).toString("utf8"),
  ) as Authority;
}

/**
 * Keeps a copy of the CA in the store, encrypted with the cluster key, until the signal aborts. A backup
 * and that key then restore the cluster with its CA. Never rejects.
 */
export async function backUpAuthority(options: {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly sealer: Sealer;
  readonly enrollment: Enrollment;
  readonly log: Logger;
  readonly signal: AbortSignal;
}): Promise<void> {
  const { store, keys, sealer, enrollment, log, signal } = options;
  let pauseMs = RETRY_MS_FIRST;
  while (!signal.aborted) {
    const task = backgroundTask(log, "store the encrypted copy of the CA");
    try {
      const { authority } = enrollment;
      const unseal: Sealer["unseal"] = (label, sealed) => sealer.unseal(label, sealed);
      const stored = await readAuthorityBackup(store, keys, unseal).catch(() => undefined);
      // This manager may not have followed a rotation yet.
      const isBehind =
        stored &&
        authority &&
        generationOf(stored.certificate) > generationOf(authority.certificate);
      if (authority && stored?.key !== authority.key && !isBehind && !signal.aborted) {
        const sealed = await sealer.seal(
          authorityBackupKey(keys),
          Buffer.from(JSON.stringify(authority)),
        );
        await store.put(authorityBackupKey(keys), sealed, { signal });
      }
      pauseMs = RETRY_MS_MAX;
      task.succeeded();
    } catch (error) {
      if (signal.aborted) return;
      task.failed(error);
      pauseMs = Math.min(pauseMs * 2, RETRY_MS_MAX);
    }
    await sleep(pauseMs, signal);
  }
}
