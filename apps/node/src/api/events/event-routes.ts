import { once } from "node:events";
import type { ServerResponse } from "node:http";
import type { ClusterEvent } from "@flotilla/client";
import { type KeyValue, KvError, type WatchBatch } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { keepAlive } from "../heartbeat.js";
import { numberOption } from "../query.js";
import { filteredValue } from "../response-filter.js";
import type { Call, Router } from "../router.js";
import { clusterEvent, type EventSources } from "./cluster-event.js";
import type { EventTimes, TimeOf } from "./event-times.js";

export interface EventRoutesOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly times: Pick<EventTimes, "after">;
  readonly events?: EventSources;
  /** The keepalive interval in milliseconds. Default: 5,000. */
  readonly heartbeatMs?: number;
}

/**
 * Streams cluster changes as server-sent events. Each stream is a store watch, so a slow reader's
 * backlog stays in the store's history and not in this process. Event IDs are revisions, so any
 * node can resume another node's stream.
 */
export function eventRoutes(router: Router, options: EventRoutesOptions): void {
  router.on("GET /flotilla/v1/events", (call) => new EventStream(call, options).run());
}

class EventStream {
  readonly #call: Call;
  readonly #options: EventRoutesOptions;
  readonly #response: ServerResponse;
  #timeOf: TimeOf = () => undefined;
  /** The last revision that was sent. */
  #sent: number;
  /**
   * The latest change at the time the reader connected. Undefined once the reader has caught up.
   */
  #past: number | undefined;

  constructor(call: Call, options: EventRoutesOptions) {
    this.#call = call;
    this.#response = call.response;
    this.#options = options;
    this.#past = options.view.lastChange;
    this.#sent = options.view.revision;
  }

  async run(): Promise<void> {
    const { request, query, signal } = this.#call;
    const back = numberOption(query, "back") ?? 0;
    const after = numberOption(query, "after") ?? lastEventId(request.headers["last-event-id"]);
    if (after === undefined) this.#sent = Math.max(0, this.#sent - back);
    else {
      this.#sent = after;
      await this.#refuseForgotten(after);
    }
    this.#timeOf = await this.#options.times.after(this.#sent, signal);
    this.#response.writeHead(200, {
      "content-type": "text/event-stream",
      "cache-control": "no-store",
    });
    this.#response.flushHeaders();
    using _alive = keepAlive(this.#response, {
      beat: () => this.#response.write(`id: ${this.#sent}\n\n`),
      intervalMs: this.#options.heartbeatMs,
    });
    await this.#stream(query.get("follow") !== "false", signal);
    this.#response.end();
  }

  async #stream(follow: boolean, signal: AbortSignal): Promise<void> {
    if (await this.#caughtUp(follow)) return;
    for await (const batch of this.#changes(signal)) {
      // The filter looks a unit's owner up in the view, which may be behind this watch.
      if (this.#call.caller.project !== undefined) {
        await this.#options.view.reaches(batch.events.at(-1)?.kv.modRevision ?? 0, signal);
      }
      await this.#write(this.#eventsOf(batch), signal);
      this.#sent = batch.revision;
      if (await this.#caughtUp(follow)) return;
    }
  }

  /** Yields whole revisions after the last one sent. Compacted revisions are skipped. */
  async *#changes(signal: AbortSignal): AsyncGenerator<WatchBatch> {
    const { store, keys } = this.#options;
    const watch = (startRevision: number): AsyncIterable<WatchBatch> =>
      store.watch(keys.prefix, {
        prefix: true,
        prevKv: true,
        progressNotify: true,
        startRevision,
        signal,
      });
    const start = this.#sent + 1;
    try {
      yield* watch(start);
    } catch (error) {
      const forgotten = KvError.is(error) ? error.compactRevision : undefined;
      // A reader that fell behind must find out: it reconnects with its last ID and gets
      // `compacted`.
      if (forgotten === undefined || this.#sent + 1 !== start) throw error;
      yield* watch(forgotten);
    }
  }

  #eventsOf({ events }: WatchBatch): ClusterEvent[] {
    const { query } = this.#call;
    const [unit, machine] = [query.get("unit"), query.get("machine")];
    return events.flatMap((change) => {
      const time = this.#timeOf(change.kv.modRevision);
      const event = clusterEvent(change, this.#options.keys, time, this.#options.events);
      if (event === undefined) return [];
      if (unit !== null && !("unit" in event && event.unit === unit)) return [];
      if (machine !== null && !("machine" in event && event.machine === machine)) return [];
      return (filteredValue(this.#response, event) as ClusterEvent | undefined) ?? [];
    });
  }

  /** Sends `ready` once the history has been sent. Returns true if the stream should end. */
  async #caughtUp(follow: boolean): Promise<boolean> {
    if (this.#past === undefined || this.#sent < this.#past) return false;
    this.#past = undefined;
    const event: ClusterEvent = { type: "ready", revision: this.#sent };
    await this.#write([event], this.#call.signal);
    return !follow;
  }

  async #write(events: readonly ClusterEvent[], signal: AbortSignal): Promise<void> {
    let text = "";
    for (const [i, event] of events.entries()) {
      // Only a revision's last event has an ID, so that no reader resumes within a revision.
      const isLast = events[i + 1]?.revision !== event.revision;
      const id = isLast ? `id: ${event.revision}\n` : "";
      text += `${id}event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`;
    }
    if (text === "" || this.#response.write(text)) return;
    await once(this.#response, "drain", { signal });
  }

  /** Throws `compacted` if changes after the revision have been compacted. */
  async #refuseForgotten(after: number): Promise<void> {
    const { store, keys, view } = this.#options;
    const { signal } = this.#call;
    if (after >= view.revision) return;
    try {
      await store.range(keys.cluster, { revision: after + 1, serializable: true, signal });
    } catch (error) {
      if (!KvError.is(error) || error.code !== "compacted") throw error;
      throw new NodeError("compacted", `the events after revision ${after} have been compacted`, {
        hint: "list the current state, then follow new events",
        cause: error,
      });
    }
  }
}

function lastEventId(header: string | string[] | undefined): number | undefined {
  return typeof header === "string" && /^\d{1,15}$/.test(header) ? Number(header) : undefined;
}
