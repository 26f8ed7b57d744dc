import { sleep } from "@flotilla/internal";
import { readLineage } from "@flotilla/kv/internal";
import type { Enrollment } from "../../pki/enrollment.js";
import { findSuccessor } from "../../pki/manager-client.js";

const INTERVAL_MS = 5_000;

/** The arguments of {@link waitForSuccessor}. */
export interface SuccessorOptions {
  readonly enrollment: Enrollment;
  /** The directory of this manager's store. */
  readonly store: string;
  /** Whether another manager may be missing from this store. Otherwise no request is sent. */
  readonly isManagerMissing: () => boolean;
  readonly signal: AbortSignal;
}

/**
 * Resolves with the API of a manager that has replaced this machine's store by `--force-new-cluster`,
 * or with undefined when the signal aborts.
 *
 * Managers that were given up can return with a quorum of their own, as the voter of a cluster with two
 * managers always does. Their store then looks healthy, and only the survivor knows better.
 */
export async function waitForSuccessor(options: SuccessorOptions): Promise<string | undefined> {
  const { isManagerMissing, signal } = options;
  while (!signal.aborted) {
    // A manager that is down gives no answer.
    const api = isManagerMissing() ? await ask(options).catch(() => undefined) : undefined;
    if (api !== undefined) return api;
    await sleep(INTERVAL_MS, signal);
  }
  return undefined;
}

async function ask({ enrollment, store, signal }: SuccessorOptions): Promise<string | undefined> {
  const lineage = await readLineage(store);
  if (lineage === null) return undefined;
  const apis = enrollment.otherManagers.map(({ api }) => api);
  return await findSuccessor(apis, enrollment.credentials, lineage.clusterId, signal);
}
