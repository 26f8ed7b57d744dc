import type { IncomingMessage } from "node:http";
import { PassThrough } from "node:stream";
import { ClientError, type Connection } from "@flotilla/client";
import { messageOf, sleep } from "@flotilla/internal";
import type { Logger } from "pino";
import type { RegistryKeys } from "../../state/keys.js";
import type { FeedBatch, FeedRecord, RecordFeed } from "../../state/record-feed.js";
import {
  type BatchEnd,
  FEED_ROUTE,
  FEED_VERSION,
  type FeedOpening,
  type FeedRequest,
  lineGroups,
} from "./protocol.js";

/** A manager that may serve the feed. */
export interface FeedManager {
  readonly id: string;
  open(request: Parameters<Connection["open"]>[0]): Promise<IncomingMessage>;
}

/** Options of {@link FeedClient}. */
export interface FeedClientOptions {
  readonly keys: RegistryKeys;
  readonly machineId: string;
  /** `--machine-ttl`, in milliseconds. */
  readonly ttlMs: number;
  /** Returns the managers in the order in which to try them. */
  readonly managers: (signal: AbortSignal) => Promise<readonly FeedManager[]>;
  /** Rejects if the store does not answer. */
  readonly probeStore: (signal: AbortSignal) => Promise<unknown>;
  readonly log: Logger;
}

interface Stream {
  readonly manager: string;
  readonly response: IncomingMessage;
  readonly requests: PassThrough;
}

const PINGS_PER_TTL = 5;
/** A manager that misses this many pings is replaced, before its units are placed elsewhere. */
const MISSED_PINGS_MAX = 3;
/** Managers refuse more than ten minutes, which the longest TTLs would exceed. */
const PING_MS_MAX = 60_000;
const RETRY_MS = 250;
/** A worker that follows the store asks the managers again after this many TTLs. */
const RETURN_TTLS = 3;

/** Gets a worker's records from any one manager, and turns to another if that fails. */
export class FeedClient implements RecordFeed {
  /** The number of characters received. */
  received = 0;
  readonly #options: FeedClientOptions;
  readonly #pingMs: number;
  readonly #byOwner = new Map<string, readonly string[]>();
  /** By topic, the version that added it. */
  #addedIn = new Map<string, number>();
  #version = 0;
  #coveredVersion = -1;
  #stream: Stream | undefined;
  #lastFailed: string | undefined;

  constructor(options: FeedClientOptions) {
    this.#options = options;
    this.#pingMs = Math.min(PING_MS_MAX, Math.max(100, Math.round(options.ttlMs / PINGS_PER_TTL)));
  }

  /** The ID of the manager that serves the feed now. */
  get manager(): string | undefined {
    return this.#stream?.manager;
  }

  get isSettled(): boolean {
    return this.#coveredVersion === this.#version;
  }

  include(owner: string, topics: readonly string[]): boolean {
    if (topics.join() !== (this.#byOwner.get(owner) ?? []).join()) {
      if (topics.length === 0) this.#byOwner.delete(owner);
      else this.#byOwner.set(owner, topics);
      const [before, version] = [this.#addedIn, ++this.#version];
      const all = [...this.#byOwner.values()].flat();
      this.#addedIn = new Map(all.map((topic) => [topic, before.get(topic) ?? version]));
      this.#ask({ included: this.#included() });
    }
    return topics.every((topic) => this.#addedIn.get(topic)! <= this.#coveredVersion);
  }

  sync(revision: number): void {
    this.#ask({ revision });
  }

  async follow(
    revision: () => number,
    onBatch: (batch: FeedBatch) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const { ttlMs, probeStore, log } = this.#options;
    // Following the whole store is costly, so managers that are starting get a TTL to come up.
    for (let since = performance.now(); ; ) {
      const version = this.#version;
      const { stream, failures, isFatal } = await this.#connect(revision(), signal);
      if (stream !== undefined) {
        this.#stream = stream;
        if (version !== this.#version) this.#ask({ included: this.#included() });
        return await this.#read(stream, onBatch);
      }
      const hasStore = await probeStore(signal).then(
        () => true,
        () => false,
      );
      if (!hasStore) since = Infinity;
      else since = Math.min(since, performance.now());
      if (hasStore && (isFatal || performance.now() - since > ttlMs)) {
        return log.info(
          { failures },
          "no manager sends this worker's records; following the store",
        );
      }
      await sleep(Math.max(RETRY_MS, this.#pingMs / 4), signal);
      signal.throwIfAborted();
    }
  }

  async untilServed(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await sleep(RETURN_TTLS * this.#options.ttlMs, signal);
      const { stream } = await this.#connect(0, signal);
      if (stream !== undefined) return close(stream);
    }
  }

  /** `isHopeless` means that a manager is too old, or has locked this machine out. */
  async #connect(
    revision: number,
    signal: AbortSignal,
  ): Promise<{ stream?: Stream; failures: string[]; isFatal?: boolean }> {
    const { keys, machineId: machine } = this.#options;
    const [method = "", path = ""] = FEED_ROUTE.split(" ");
    const followed = Object.values(keys.kinds).filter(({ followers }) => followers !== "managers");
    const body: FeedOpening = {
      version: FEED_VERSION,
      machine,
      revision,
      pingMs: this.#pingMs,
      peersOnly: true,
      folders: followed.map(({ folder }) => folder),
      included: this.#included(),
    };
    const found = await this.#options.managers(signal).catch(() => undefined);
    const isSuspect = ({ id }: FeedManager): number => Number(id === this.#lastFailed);
    const failures: string[] = [];
    let isFatal = false;
    for (const manager of found?.toSorted((a, b) => isSuspect(a) - isSuspect(b)) ?? []) {
      const requests = new PassThrough({ objectMode: true });
      try {
        const response = await manager.open({
          method,
          path,
          body,
          following: requests,
          signal,
          headers: { "transfer-encoding": "chunked" },
          timeoutMs: MISSED_PINGS_MAX * this.#pingMs,
        });
        return { stream: { manager: manager.id, response, requests }, failures };
      } catch (error) {
        isFatal ||= ClientError.is(error) && (error.status === 404 || error.status === 401);
        failures.push(`${manager.id.slice(0, 8)}: ${messageOf(error)}`);
      }
    }
    return { failures, isFatal };
  }

  async #read(stream: Stream, onBatch: (batch: FeedBatch) => void): Promise<never> {
    let missed = 0;
    // Counting ticks, unlike one timeout, does not blame the manager for a stall of this process.
    const watchdog = setInterval(() => {
      if (++missed > MISSED_PINGS_MAX) stream.response.destroy(new Error("the manager is silent"));
    }, this.#pingMs);
    let records: FeedRecord[] = [];
    let isListing = true;
    try {
      for await (const lines of lineGroups(stream.response)) {
        missed = 0;
        for (const line of lines) {
          if (line === "") continue;
          this.received += line.length + 1;
          const message = JSON.parse(line) as FeedRecord | BatchEnd;
          if (!("revision" in message)) {
            records.push(message);
            continue;
          }
          this.#coveredVersion = message.included;
          onBatch({ isListing, revision: message.revision, records });
          [records, isListing] = [[], false];
        }
      }
      throw new Error("the manager closed the feed");
    } finally {
      clearInterval(watchdog);
      close(stream);
      this.#stream = undefined;
      this.#lastFailed = stream.manager;
    }
  }

  #included(): NonNullable<FeedRequest["included"]> {
    return { version: this.#version, topics: [...this.#addedIn.keys()] };
  }

  #ask(request: FeedRequest): void {
    this.#stream?.requests.write(request);
  }
}

function close({ response, requests }: Stream): void {
  requests.end();
  response.destroy();
}
