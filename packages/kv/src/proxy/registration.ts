import { once } from "node:events";
import { sleep } from "@flotilla/internal";
import { type KeyValue, KvError } from "@flotilla/kv-client";
import { openSession } from "@flotilla/kv-client/recipes";
import { recordOf } from "./member-list.js";
import type { ProxyOptions } from "./types.js";

const RETRY_MS = 1000;
/** A refusal lasts until someone changes the cluster, so its pause doubles up to this. */
const REFUSED_RETRY_MS_MAX = 30_000;

/** The address that a proxy registers, and the receiver of each attempt's outcome. */
interface Place extends Pick<ProxyOptions, "onTaskOutcome"> {
  readonly prefix: string;
  readonly ttlSeconds: number;
  readonly address: string;
}

/** Keeps the proxy's address registered under a prefix, and registers again after lease loss. */
export class Registration {
  readonly #closing = new AbortController();
  readonly #done: Promise<void>;

  constructor(kv: KeyValue, place: Place) {
    this.#done = this.#run(kv, place);
  }

  /** Removes the registration. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#done;
  }

  async #run(kv: KeyValue, place: Place): Promise<void> {
    const { signal } = this.#closing;
    const description = `register the proxy under ${place.prefix}`;
    let pauseMs = RETRY_MS;
    while (!signal.aborted) {
      try {
        await using session = await openSession(kv, { ttl: place.ttlSeconds, signal });
        const record = recordOf(place.address);
        await kv.put(`${place.prefix}/${place.address}`, record, { lease: session.lease, signal });
        place.onTaskOutcome?.(description, undefined);
        pauseMs = RETRY_MS;
        const ended = AbortSignal.any([signal, session.lost]);
        if (!ended.aborted) await once(ended, "abort");
      } catch (error) {
        if (signal.aborted) return;
        place.onTaskOutcome?.(description, error);
        const isRefused = KvError.is(error) && error.status !== "Unavailable";
        pauseMs = isRefused ? Math.min(pauseMs * 2, REFUSED_RETRY_MS_MAX) : RETRY_MS;
        await sleep(pauseMs, signal);
      }
    }
  }
}
