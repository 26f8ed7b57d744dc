import type { ServerResponse } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import { isExposed } from "../../state/membership/distant.js";
import { EVERYONE, machineTopic, peerTopic } from "../../state/view/topics.js";
import { OwnUnits } from "../auth/exposed/own-units.js";
import { checked } from "../checked.js";
import { type Call, inTime, type Router } from "../router.js";
import { ExposedFeed } from "./exposed-feed.js";
import { FeedRecords, type FeedSource } from "./feed-records.js";
import {
  type BatchEnd,
  FEED_ROUTE,
  FEED_VERSION,
  type FeedOpening,
  FeedOpeningSchema,
  type FeedRequest,
  FeedRequestSchema,
  lineGroups,
} from "./protocol.js";
import { Subscription } from "./topic-index.js";

/** Options of {@link FeedServer}. */
export interface FeedServerOptions extends FeedSource {
  /** Whether the store answers this machine. If not, its view may be old although its watch is open. */
  readonly hasStore: () => boolean;
  readonly log: Logger;
}

/** The thread also holds Raft and the leases, so the feed pauses after this long, in milliseconds. */
const TURN_MS = 15;
/** The pause after a round of batches, as a multiple of its duration. It makes batches larger under load. */
const PAUSE_FACTOR = 2;
/** A batch costs its worker more than the manager, so the pause also grows with the number of receivers. */
const PAUSE_MS_PER_WORKER = 50;
/** Well below the second for which a withdrawn container keeps serving; see `drainConnections`. */
const PAUSE_MS_MAX = 400;
/** The time that the watch gets to reach a worker's revision before the store is asked, in milliseconds. */
const SILENT_MS = 20;
/** The time limit for that, in milliseconds. */
const REACH_MS = 2_000;

class Session extends Subscription {
  readonly response: ServerResponse;
  /** Present if the worker is exposed. */
  readonly exposed: ExposedFeed | undefined;
  /** The version of the worker's further topics. */
  included = 0;
  /** The worker waits for a batch, even an empty one. */
  isOwed = true;
  /** The highest revision that the worker waits for. */
  awaited = 0;
  isSyncing = false;
  /** Until the first batch of a resumed feed, the revision of each record that the worker has. */
  held: Map<string, number> | undefined;

  constructor(response: ServerResponse, exposed: ExposedFeed | undefined) {
    super();
    this.exposed = exposed;
    this.response = response;
  }
}

/**
 * Sends each worker the records that it follows, from this manager's view. A slow worker's changes
 * are merged, so its backlog is bounded by the number of keys.
 */
export class FeedServer {
  readonly #options: FeedServerOptions;
  /** Built when the first worker connects. */
  #records: FeedRecords | undefined;
  /** Built when the first exposed worker connects. */
  #ownUnits: OwnUnits | undefined;
  readonly #sessions = new Set<Session>();
  #isSending = false;

  constructor(options: FeedServerOptions) {
    this.#options = options;
  }

  addRoute(router: Router): void {
    router.on(FEED_ROUTE, (call) => this.#serve(call), { workers: true });
  }

  async #serve({ request, response, signal, caller }: Call): Promise<void> {
    const lines = (async function* () {
      for await (const group of lineGroups(request)) yield* group;
    })();
    const first = await inTime(request, lines.next());
    const opening = checked(FeedOpeningSchema, parsed(first.value ?? ""));
    this.#check(opening);
    response.writeHead(200, { "content-type": "application/x-ndjson" }).flushHeaders();
    let ping = this.#startPings(response, opening.pingMs);
    const openedAt = performance.now() - (opening.resume?.ageMs ?? Infinity);
    const session = new Session(response, this.#exposedFeed(caller.machineId));
    try {
      await this.#reachOpening(opening.revision ?? 0, signal);
      // A watch that is older than the worker's last feed shows that the store was not restored since.
      const { view } = this.#options;
      const canResume = view.watchedSince < openedAt && view.revision >= (opening.revision ?? 0);
      // The revisions of an exposed worker do not tell which of its records lack values.
      if (canResume && session.exposed === undefined) session.held = new Map(opening.resume?.held);

      const { index } = this.#start();
      const own = [EVERYONE, machineTopic(opening.machine), peerTopic(opening.machine)];
      const include = ({ included }: FeedRequest): void => {
        session.included = included?.version ?? 0;
        session.isOwed = true;
        index.subscribe(session, [...own, ...(included?.topics ?? [])]);
        this.#wake();
      };
      response.on("drain", () => this.#touch(session));
      this.#sessions.add(session);
      include(opening);
      for await (const line of lines) {
        const asked = checked(FeedRequestSchema, parsed(line));
        if (asked.included !== undefined) include(asked);
        if (asked.pingMs !== undefined) {
          clearInterval(ping);
          ping = this.#startPings(response, asked.pingMs);
        }
        if (asked.revision !== undefined) void this.#sync(session, asked.revision, signal);
      }
    } finally {
      clearInterval(ping);
      response.destroy();
      this.#sessions.delete(session);
      this.#records?.index.unsubscribe(session);
    }
  }

  /** `machine` is the one that the certificate proves. The opening can name any. */
  #exposedFeed(machine: string | undefined): ExposedFeed | undefined {
    const { view, models } = this.#options;
    if (machine === undefined || !isExposed(view, machine)) return undefined;
    this.#ownUnits ??= new OwnUnits(view, models);
    return new ExposedFeed(machine, this.#ownUnits);
  }

  #startPings(response: ServerResponse, intervalMs: number): NodeJS.Timeout {
    return setInterval(() => {
      if (!this.#isCurrent()) response.destroy();
      else if (!response.writableNeedDrain) response.write("\n");
    }, intervalMs);
  }

  /** The view of a restored store never reaches the worker's revision, so the store's own is enough. */
  async #reachOpening(revision: number, signal: AbortSignal): Promise<void> {
    const { view } = this.#options;
    await this.#reach(revision, signal).catch(() => view.reachesStore(signal));
  }

  #check({ version, folders }: FeedOpening): void {
    const { keys } = this.#options;
    if (version > FEED_VERSION || folders.some((folder) => keys.kindIn(folder) === undefined)) {
      throw new NodeError("not-found", "this manager is too old to select that worker's records");
    }
    if (!this.#isCurrent()) throw new NodeError("store-unavailable", "this manager has no store");
  }

  #isCurrent(): boolean {
    return this.#options.view.connected && this.#options.hasStore();
  }

  #start(): FeedRecords {
    if (this.#records !== undefined) return this.#records;
    this.#records = new FeedRecords(this.#options);
    const { view } = this.#options;
    let { watches } = view;
    view.onChange(() => {
      // The store may have been restored, which a worker learns only from a new listing.
      if (view.watches !== watches) for (const { response } of this.#sessions) response.destroy();
      watches = view.watches;
      this.#wake();
    });
    return this.#records;
  }

  #reach(revision: number, signal: AbortSignal): Promise<void> {
    return this.#options.view.reaches(revision, limited(signal, REACH_MS), SILENT_MS);
  }

  /** A session has one wait at a time. If it fails, the worker asks again. */
  async #sync(session: Session, revision: number, signal: AbortSignal): Promise<void> {
    session.awaited = Math.max(session.awaited, revision);
    if (session.isSyncing) return;
    session.isSyncing = true;
    while (session.awaited > 0 && !signal.aborted) {
      const { awaited } = session;
      session.awaited = 0;
      await this.#reach(awaited, signal).catch(() => undefined);
      session.isOwed = true;
      this.#touch(session);
    }
    session.isSyncing = false;
  }

  #touch(session: Session): void {
    if (session.response.destroyed) return;
    this.#records?.index.touched.add(session);
    this.#wake();
  }

  #wake(): void {
    if (this.#isSending || this.#records === undefined) return;
    this.#isSending = true;
    void this.#sendAll(this.#records);
  }

  async #sendAll(records: FeedRecords): Promise<void> {
    const { touched } = records.index;
    // The view's other listeners come first.
    await Promise.resolve();
    const task = backgroundTask(this.#options.log, "send records to workers");
    try {
      do {
        const { busyMs, workers } = await this.#round(records);
        const fanOutMs = (workers - 1) * PAUSE_MS_PER_WORKER;
        const pauseMs = Math.min(Math.max(busyMs * PAUSE_FACTOR, fanOutMs), PAUSE_MS_MAX);
        if (pauseMs >= 1) await delay(pauseMs, undefined, { ref: false });
      } while (records.indexNext() || touched.size > 0);
      task.succeeded();
    } catch (error) {
      task.failed(error);
    } finally {
      this.#isSending = false;
    }
  }

  /** Sends a batch to each worker that has news. Returns their number, and the time that it took without pauses. */
  async #round(records: FeedRecords): Promise<{ busyMs: number; workers: number }> {
    let [began, busyMs] = [performance.now(), 0];
    let workers = 0;
    let due: Session[] | undefined;
    while (due === undefined || due.length > 0) {
      // A batch must show one revision, so the index has to match the view whenever one is sent.
      if (!records.indexNext()) {
        due ??= [...records.index.touched] as Session[];
        workers ||= due.length;
        const session = due.pop();
        if (session !== undefined) this.#send(session, records);
      }
      if (performance.now() - began < TURN_MS) continue;
      busyMs += performance.now() - began;
      await delay(1);
      began = performance.now();
    }
    return { busyMs: busyMs + performance.now() - began, workers };
  }

  #send(session: Session, records: FeedRecords): void {
    const { response, included, held } = session;
    if (response.destroyed || response.writableNeedDrain) {
      records.index.touched.delete(session);
      return;
    }
    const taken = records.index.take(session);
    const keys = held === undefined ? taken : differences(taken, held, records);
    session.held = undefined;
    const lines =
      session.exposed?.lines(keys, records) ??
      keys.map(([key, isFollowed]) => records.lineOf(key, isFollowed));
    if (lines.length === 0 && !session.isOwed) return;
    session.isOwed = false;
    const end: BatchEnd = {
      revision: this.#options.view.revision,
      included,
      ...(held && { resumed: true }),
    };
    response.write(`${lines.join("")}${JSON.stringify(end)}\n`);
  }
}

/** Reduces a listing to the records that a worker lacks, and adds deletions of those that it must drop. */
function differences(
  listing: readonly [key: string, isFollowed: boolean][],
  held: ReadonlyMap<string, number>,
  records: FeedRecords,
): [key: string, isFollowed: boolean][] {
  const listed = new Map(listing);
  const changed = listing.filter(
    ([key]) => !held.has(key) || held.get(key) !== records.revisionOf(key),
  );
  const dropped = [...held.keys()].filter((key) => !listed.has(key));
  return [...changed, ...dropped.map((key): [string, boolean] => [key, false])];
}

function parsed(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch (error) {
    throw new NodeError("bad-request", "a line of the request is not JSON", { cause: error });
  }
}
