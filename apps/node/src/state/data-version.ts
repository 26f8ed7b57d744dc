/** The version of the stored data, and the refusal of data that is too new. See features/migrations/README.md. */

import type { KeyValue } from "@flotilla/kv";
import { NodeError } from "../errors.js";
import { VERSION } from "../version.js";
import type { RegistryKeys } from "./keys.js";
import { CURRENT_DATA } from "./kinds/data-version.js";
import { type RetryOptions, untilAnswered } from "./membership/claim-cluster.js";
import { decodeRecord, RECORD_FORMAT, type Records } from "./records.js";
import type { ClusterView } from "./view/cluster-view.js";

type DataVersion = Records["dataVersion"];

/** Rejects with NodeError `data-too-new` if the cluster needs a newer release. Waits while the store is unavailable. */
export async function refuseNewerCluster(
  store: KeyValue,
  keys: RegistryKeys,
  retry: RetryOptions,
): Promise<void> {
  const error = clusterRefusal(
    await untilAnswered((signal) => read(store, keys, { signal }), retry),
  );
  if (error !== undefined) throw error;
}

/** Rejects with NodeError `data-too-new` if an opened backup needs a newer release. */
export async function refuseNewerBackup(store: KeyValue, keys: RegistryKeys): Promise<void> {
  refuseNewerRecord(await read(store, keys));
}

/** Throws NodeError `data-too-new` if the backup with this record needs a newer release. */
export function refuseNewerRecord(record: DataVersion | undefined): void {
  const hint = "nothing was restored; install the release that made the backup, or a newer one";
  const error = refusal(record, "cannot restore the backup", hint);
  if (error !== undefined) throw error;
}

/** Rejects with NodeError `data-too-new` as soon as the view shows data that needs a newer release. */
export function untilDataIsTooNew(view: ClusterView): Promise<never> {
  const { promise, reject } = Promise.withResolvers<never>();
  const check = (): void => {
    const error = clusterRefusal(view.records.dataVersion.get(CURRENT_DATA)?.value);
    if (error !== undefined) reject(error);
  };
  view.onChange(check);
  check();
  return promise;
}

async function read(
  store: KeyValue,
  keys: RegistryKeys,
  options: { readonly signal?: AbortSignal } = {},
): Promise<DataVersion | undefined> {
  const stored = await store.get(keys.of("dataVersion", CURRENT_DATA), options);
  return stored === null ? undefined : decodeRecord("dataVersion", stored.value);
}

function clusterRefusal(record: DataVersion | undefined): NodeError | undefined {
  const hint = "install the release that the cluster's managers run, or a newer one";
  return refusal(record, "cannot use the cluster's data", hint);
}

function refusal(
  record: DataVersion | undefined,
  operation: string,
  hint: string,
): NodeError | undefined {
  if (record === undefined || record.needsFormat <= RECORD_FORMAT) return undefined;
  const cause = `a newer release has migrated it to stored format ${record.needsFormat}, and Flotilla ${VERSION} reads only format ${RECORD_FORMAT}`;
  return new NodeError("data-too-new", `${operation}: ${cause}`, { hint });
}
