import { setTimeout as sleep } from "node:timers/promises";
import { anySignal } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv-client";
import { openSession } from "@flotilla/kv-client/recipes";
import { recordOf } from "./member-list.js";

const RETRY_MS = 1000;

/** Keeps the proxy's address registered under a prefix, and registers again after lease loss. */
export class Registration {
  readonly #closing = new AbortController();
  readonly #done: Promise<void>;

  constructor(
    kv: KeyValue,
    place: { readonly prefix: string; readonly ttlSeconds: number; readonly address: string },
  ) {
    this.#done = this.#run(kv, place);
  }

  /** Removes the registration. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#done;
  }

  async #run(
    kv: KeyValue,
    place: { readonly prefix: string; readonly ttlSeconds: number; readonly address: string },
  ): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        await using session = await openSession(kv, { ttl: place.ttlSeconds, signal });
        const record = recordOf(place.address);
        await kv.put(`${place.prefix}/${place.address}`, record, { lease: session.lease, signal });
        await untilAborted(anySignal([signal, session.lost]));
      } catch {
        // The cluster is unreachable. Keep retrying.
        await sleep(RETRY_MS, undefined, { signal }).catch(() => {});
      }
    }
  }
}

async function untilAborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  await new Promise<void>((resolve) => {
    signal.addEventListener("abort", () => resolve(), { once: true });
  });
}
