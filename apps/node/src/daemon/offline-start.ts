import { sleep } from "@flotilla/internal";
import type { Logger } from "pino";
import { readLastState } from "../agent/offline/last-state.js";
import type { RegistryKeys } from "../state/keys.js";
import { encodeRecord, type MachineRecord } from "../state/records.js";
import type { ClusterView } from "../state/view/cluster-view.js";

/** The arguments of {@link startsOffline}. */
export interface OfflineStartOptions {
  /** Settles when the store first answers, or when the start is given up. */
  readonly contact: Promise<unknown>;
  /** How long to wait for that, in milliseconds. 0 waits without a limit. */
  readonly waitMs: number;
  readonly dataDirectory: string;
  readonly view: ClusterView;
  readonly keys: RegistryKeys;
  readonly record: MachineRecord;
  readonly log: Logger;
}

/** Waits for the store. If it stays silent, fills the view with the saved state and returns true. */
export async function startsOffline(options: OfflineStartOptions): Promise<boolean> {
  const { contact, waitMs, dataDirectory, view, keys, record, log } = options;
  if (waitMs === 0) return false;
  const settled = new AbortController();
  void contact.catch(() => undefined).then(() => settled.abort());
  await sleep(waitMs, settled.signal);
  const saved = settled.signal.aborted ? undefined : await readLastState(dataDirectory, log);
  if (saved === undefined || settled.signal.aborted) return false;
  view.showSaved(saved);
  view.assume(keys.machine(record.id), encodeRecord("machine", record));
  log.warn("the store does not answer; starting the units that this machine ran last");
  return true;
}
