import type { IncomingMessage } from "node:http";
import { PassThrough } from "node:stream";
import { ClientError, type Connection } from "@flotilla/client";
import { messageOf, sleep } from "@flotilla/internal";
import type { Logger } from "pino";
import { RetryDelay } from "../../retry-delay.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { FeedBatch, FeedRecord, RecordFeed } from "../../state/view/record-feed.js";
import {
  type BatchEnd,
  FEED_ROUTE,
  FEED_VERSION,
  type FeedOpening,
  type FeedRequest,
  lineGroups,
} from "./protocol.js";
import { type FeedFailure, StoreFallback } from "./store-fallback.js";

/** A manager that may serve the feed. */
export interface FeedManager {
  readonly id: string;
  open(request: Parameters<Connection["open"]>[0]): Promise<IncomingMessage>;
}

/** Options of {@link FeedClient}. */
export interface FeedClientOptions {
  readonly keys: RegistryKeys;
  readonly machineId: string;
  /** Returns the machine's present TTL, in milliseconds. */
  readonly ttlMs: () => number;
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
  /** The interval of pings at the opening. */
  readonly pingMs: number;
  readonly openedAt: number;
}

/** The outcome of asking each manager in turn. */
type Round = { stream: Stream } | { stream?: undefined; failure: FeedFailure; reasons: string[] };

const PINGS_PER_TTL = 5;
/** A manager that misses this many pings is replaced, before its units are placed elsewhere. */
const MISSED_PINGS_MAX = 3;
/** Managers refuse more than ten minutes, which the longest TTLs would exceed. */
const PING_MS_MAX = 60_000;
const RETRY_MS = { first: 250, max: 10_000 };
/** Each slow round doubles the time limit of an opening, up to this factor. */
const TIMEOUT_FACTOR_MAX = 4;
/** More keys might not fit into one line, so such a worker gets a listing. */
const HELD_MAX = 50_000;
/** A worker that follows the store asks the managers again after this many TTLs. */
const RETURN_TTLS = 3;

/** Gets a worker's records from any one manager, and turns to another if that fails. */
export class FeedClient implements RecordFeed {
  /** The number of characters received. */
  received = 0;
  readonly #options: FeedClientOptions;
  /** The revision of each record that the view has from this feed. */
  readonly #held = new Map<string, number>();
  #openedAt = 0;
  readonly #byOwner = new Map<string, readonly string[]>();
  /** By topic, the version that added it. */
  #addedIn = new Map<string, number>();
  #version = 0;
  #coveredVersion = -1;
  #stream: Stream | undefined;
  #lastFailed: string | undefined;

  constructor(options: FeedClientOptions) {
    this.#options = options;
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
    const { ttlMs, log } = this.#options;
    const retry = new RetryDelay(RETRY_MS);
    const fallback = new StoreFallback();
    for (let timeoutFactor = 1; ;) {
      const version = this.#version;
      const round = await this.#connect(revision(), timeoutFactor, signal);
      if (round.stream !== undefined) {
        this.#stream = round.stream;
        if (version !== this.#version) this.#ask({ included: this.#included() });
        return await this.#read(round.stream, onBatch);
      }

      const { failure, reasons: failures } = round;
      const storeMs = await this.#timeStore(signal);
      if (fallback.isDue({ now: performance.now(), failure, storeMs, ttlMs: ttlMs() })) {
        this.#held.clear();
        log.info({ failures }, "no manager sends this worker's records; following the store");
        return;
      }

      // An opening that is given up has cost the manager a TLS handshake for nothing.
      const isOverloaded = failure === "slow" && storeMs < Infinity;
      if (isOverloaded) timeoutFactor = Math.min(2 * timeoutFactor, TIMEOUT_FACTOR_MAX);
      await sleep(retry.next(Math.max(RETRY_MS.first, this.#pingMs)), signal);
      signal.throwIfAborted();
    }
  }

  async untilServed(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await sleep(RETURN_TTLS * this.#options.ttlMs(), signal);
      const { stream } = await this.#connect(0, 1, signal);
      if (stream !== undefined) return close(stream);
    }
  }

  get #pingMs(): number {
    return Math.min(PING_MS_MAX, Math.max(100, Math.round(this.#options.ttlMs() / PINGS_PER_TTL)));
  }

  /** Returns the milliseconds that a read takes, or Infinity if it fails. */
  async #timeStore(signal: AbortSignal): Promise<number> {
    const began = performance.now();
    try {
      await this.#options.probeStore(signal);
      return performance.now() - began;
    } catch {
      return Infinity;
    }
  }

  #opening(revision: number): FeedOpening {
    const { keys, machineId: machine } = this.#options;
    const followed = Object.values(keys.kinds).filter(({ followers }) => followers !== "managers");
    const canResume = this.#held.size > 0 && this.#held.size <= HELD_MAX;
    const ageMs = Math.ceil(performance.now() - this.#openedAt);
    return {
      version: FEED_VERSION,
      machine,
      revision,
      pingMs: this.#pingMs,
      peersOnly: true,
      folders: followed.map(({ folder }) => folder),
      included: this.#included(),
      ...(canResume && { resume: { ageMs, held: [...this.#held] } }),
    };
  }

  async #connect(revision: number, timeoutFactor: number, signal: AbortSignal): Promise<Round> {
    const [method = "", path = ""] = FEED_ROUTE.split(" ");
    const found = await this.#options.managers(signal).catch(() => undefined);
    const isSuspect = ({ id }: FeedManager): number => Number(id === this.#lastFailed);
    const reasons: string[] = [];
    const failures = new Set<FeedFailure>(found === undefined ? ["slow"] : []);
    for (const manager of found?.toSorted((a, b) => isSuspect(a) - isSuspect(b)) ?? []) {
      const openedAt = performance.now();
      const body = this.#opening(revision);
      const requests = new PassThrough({ objectMode: true });
      try {
        const response = await manager.open({
          method,
          path,
          body,
          following: requests,
          signal,
          headers: { "transfer-encoding": "chunked" },
          timeoutMs: MISSED_PINGS_MAX * body.pingMs * timeoutFactor,
        });
        return {
          stream: { manager: manager.id, response, requests, pingMs: body.pingMs, openedAt },
        };
      } catch (error) {
        failures.add(failureOf(error));
        reasons.push(`${manager.id.slice(0, 8)}: ${messageOf(error)}`);
      }
    }

    if (failures.has("unsupported")) return { failure: "unsupported", reasons };
    return { failure: failures.has("slow") ? "slow" : "refused", reasons };
  }

  async #read(stream: Stream, onBatch: (batch: FeedBatch) => void): Promise<never> {
    let missed = 0;
    let askedPingMs = stream.pingMs;
    // Counting ticks, unlike one timeout, does not blame the manager for a stall of this process.
    const tick = (): void => {
      if (++missed > MISSED_PINGS_MAX) stream.response.destroy(new Error("the manager is silent"));
      if (askedPingMs !== this.#pingMs) {
        askedPingMs = this.#pingMs;
        this.#ask({ pingMs: askedPingMs });
      }
      watchdog = setTimeout(tick, askedPingMs);
    };
    let watchdog = setTimeout(tick, stream.pingMs);

    let records: FeedRecord[] = [];
    let isFirst = true;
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
          const batch = {
            isListing: isFirst && !message.resumed,
            revision: message.revision,
            records,
          };
          this.#openedAt = stream.openedAt;
          this.#remember(batch);
          onBatch(batch);
          [records, isFirst] = [[], false];
        }
      }
      throw new Error("the manager closed the feed");
    } finally {
      clearTimeout(watchdog);
      close(stream);
      this.#stream = undefined;
      this.#lastFailed = stream.manager;
    }
  }

  #remember({ isListing, records }: FeedBatch): void {
    if (isListing) this.#held.clear();
    for (const [key, , modRevision] of records) {
      if (modRevision === undefined) this.#held.delete(key);
      else this.#held.set(key, modRevision);
    }
  }

  #included(): NonNullable<FeedRequest["included"]> {
    return { version: this.#version, topics: [...this.#addedIn.keys()] };
  }

  #ask(request: FeedRequest): void {
    this.#stream?.requests.write(request);
  }
}

function failureOf(error: unknown): FeedFailure {
  if (!ClientError.is(error)) return "slow";
  // The manager is too old, or has locked this machine out.
  if (error.status === 404 || error.status === 401) return "unsupported";

  const isAbsent = error.details.some((line) => /ECONNREFUSED|E(HOST|NET)UNREACH/.test(line));
  return isAbsent || error.status === 403 ? "refused" : "slow";
}

function close({ response, requests }: Stream): void {
  requests.end();
  response.destroy();
}
