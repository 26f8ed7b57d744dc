import { setTimeout as sleep } from "node:timers/promises";
import { type Client, ClientError, type UnitInfo, type UnitStateInfo } from "@flotilla/client";

/** The cluster's units, and states that are at least as new. */
export interface Snapshot {
  readonly units: readonly UnitInfo[];
  readonly states: readonly UnitStateInfo[];
}

const POLL_MS = 200;
/** How long the API may be unavailable, as during a restart of flotillad. */
const OUTAGE_MS = 60_000;

/** Reads the cluster once. */
export async function readSnapshot(api: Client): Promise<Snapshot> {
  const units = await api.units();
  return { units, states: await api.states() };
}

/** Repeats a read while the cluster is unavailable, for at most a minute. */
export async function withRetries<T>(read: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + OUTAGE_MS;
  for (;;) {
    try {
      return await read();
    } catch (error) {
      const isOutage =
        ClientError.is(error) && (error.code === "unreachable" || error.status === 503);
      if (!isOutage || performance.now() > deadline) throw error;
      await sleep(POLL_MS);
    }
  }
}

/** Lets any number of waiting services share one poll. */
export class ClusterPoller {
  readonly #api: Client;
  #next: Promise<Snapshot> | undefined;

  constructor(api: Client) {
    this.#api = api;
  }

  /** Resolves to a snapshot that was taken after this call. */
  next(): Promise<Snapshot> {
    this.#next ??= sleep(POLL_MS).then(() => {
      this.#next = undefined;
      return withRetries(() => readSnapshot(this.#api));
    });
    return this.#next;
  }
}
