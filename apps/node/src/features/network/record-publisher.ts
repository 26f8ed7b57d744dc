import { isDeepStrictEqual } from "node:util";
import { sleep } from "@flotilla/internal";
import type { KeyValue, RequestOp } from "@flotilla/kv";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { limited } from "../../limited.js";
import { RetryDelay } from "../../retry-delay.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord, type Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, putOp } from "../../state/writes/registry.js";
import { isRefusal } from "../../store/refused-writes.js";
import { SingleFlight } from "./single-flight.js";

/** The store and this machine's place in it. */
export interface RecordTarget {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly machineId: string;
}

/** The records that a machine publishes about itself. */
export interface OwnRecords {
  readonly peer: Records["networkPeer"];
  /** By unit. */
  readonly attachments: ReadonlyMap<string, Records["attachment"]>;
}

/** The collaborators of {@link RecordPublisher}. */
export interface RecordPublisherOptions extends RecordTarget {
  readonly records: () => OwnRecords;
  readonly signal: AbortSignal;
  readonly log: Logger;
}

const WRITE_MS = 5_000;
const RETRY_MS = { first: 500, max: 5_000 };
/** Writes in one transaction. etcd allows 128 by default. */
const AT_ONCE = 100;

/** Returns this machine's attachments as the view has them, by unit. */
export function storedAttachments({
  view,
  machineId,
}: Pick<RecordTarget, "view" | "machineId">): Map<string, Records["attachment"]> {
  const suffix = `/${machineId}`;
  const own = [...view.records.attachment].filter(([key]) => key.endsWith(suffix));
  return new Map(own.map(([key, { value }]) => [key.slice(0, -suffix.length), value]));
}

/** Writes this machine's network records where the view differs from them, and retries with backoff. */
export class RecordPublisher {
  readonly #options: RecordPublisherOptions;
  readonly #passes = new SingleFlight(() => this.#pass());
  readonly #retryDelay = new RetryDelay(RETRY_MS);
  #retry: NodeJS.Timeout | undefined;
  /** Resolves when the pause after a failure is over. */
  #pause: Promise<unknown> | undefined;
  /** The last write, until the view shows it. `watches` is the view's count at that time. */
  #unseen: { readonly revision: number; readonly watches: number } | undefined;

  constructor(options: RecordPublisherOptions) {
    this.#options = options;
  }

  /** Publishes in the background. */
  wake(): void {
    this.flush().catch(() => undefined);
  }

  /** Resolves when the view has the present records. */
  flush(): Promise<void> {
    return this.#passes.run();
  }

  /** Call this after the signal has aborted. */
  async close(): Promise<void> {
    await this.#passes.idle();
    clearTimeout(this.#retry);
  }

  async #pass(): Promise<void> {
    const { signal, log } = this.#options;
    const task = backgroundTask(log, "publish network records");
    clearTimeout(this.#retry);
    await this.#pause;
    try {
      await this.#publish();
      this.#retryDelay.reset();
      task.succeeded();
    } catch (error) {
      if (signal.aborted) return;
      task.failed(error);
      const pauseMs = this.#retryDelay.next();
      this.#retry = setTimeout(() => this.wake(), pauseMs);
      // A refusal concerns one record, and must not delay the changes of others.
      if (!isRefusal(error)) this.#pause = sleep(pauseMs, signal);
      throw error;
    }
  }

  async #publish(): Promise<void> {
    const { store, view, machineId, signal } = this.#options;
    // The leader deletes the attachments of a machine that is not registered.
    if (!view.machines.has(machineId)) return;
    if (view.isSaved) return this.#assume();

    // Compared with a view that lags, records that are stored already would be written again.
    await this.#awaitView();
    const writes = this.#differences();
    if (writes.length === 0) return;

    const { watches } = view;
    const results = await writeAll(store, writes, limited(signal, WRITE_MS));
    const revisions = results.map((each) =>
      each.status === "fulfilled" ? each.value.revision : 0,
    );
    this.#unseen = { revision: Math.max(...revisions), watches };
    for (const result of results) if (result.status === "rejected") throw result.reason;
    await this.#awaitView();
  }

  async #awaitView(): Promise<void> {
    const { view, signal } = this.#options;
    // After a new listing, the store may be a restored one that never reaches the revision.
    if (this.#unseen?.watches === view.watches) {
      await view.reaches(this.#unseen.revision, limited(signal, WRITE_MS));
    }
    this.#unseen = undefined;
  }

  /** Ingress reads addresses from the saved view. Those of stopped units stay reserved for them. */
  #assume(): void {
    const { view, records } = this.#options;
    const stored = storedAttachments(this.#options);
    for (const [unit, record] of records().attachments) {
      const isKnown = isDeepStrictEqual(stored.get(unit), record);
      if (!isKnown) view.assume(this.#keyOf(unit), encodeRecord("attachment", record));
    }
  }

  #differences(): RequestOp[] {
    const { keys, view, machineId, records } = this.#options;
    const { peer, attachments } = records();
    const stored = storedAttachments(this.#options);
    const writes = [
      ...[...stored.keys()]
        .filter((unit) => !attachments.has(unit))
        .map((unit) => deleteOp(this.#keyOf(unit))),
      ...[...attachments]
        .filter(([unit, record]) => !isDeepStrictEqual(stored.get(unit), record))
        .map(([unit, record]) => putOp(this.#keyOf(unit), encodeRecord("attachment", record))),
    ];
    if (!isDeepStrictEqual(view.records.networkPeer.get(machineId)?.value, peer)) {
      writes.push(putOp(keys.of("networkPeer", machineId), encodeRecord("networkPeer", peer)));
    }
    return writes;
  }

  #keyOf(unit: string): string {
    const { keys, machineId } = this.#options;
    return keys.of("attachment", `${unit}/${machineId}`);
  }
}

/** Returns the result of each transaction. */
async function writeAll(
  store: KeyValue,
  writes: readonly RequestOp[],
  signal: AbortSignal,
): Promise<PromiseSettledResult<{ readonly revision: number }>[]> {
  const write = (success: RequestOp[]) => store.txn({ compare: [], success }, { signal });
  const parts = Array.from({ length: Math.ceil(writes.length / AT_ONCE) }, (_, index) =>
    writes.slice(index * AT_ONCE, (index + 1) * AT_ONCE),
  );
  const results = await Promise.allSettled(parts.map(write));

  // A record that the store refuses must hold up no other. A slow store gets no further writes.
  const isRefused = results.some((each) => each.status === "rejected" && isRefusal(each.reason));
  if (!isRefused || writes.length === 1) return results;
  return await Promise.allSettled(writes.map((one) => write([one])));
}
