import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";
import type { Counts, ServerSettings, ServerState } from "./protocol.js";
import { ServerProcess } from "./server-process.js";

/** Changes within this time are sent together, in milliseconds. */
const COALESCE_MS = 20;
const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 10_000;

/** Keeps a name server running and supplies it with the current state. */
export class NameService {
  /** The reason why the server does not work, if it does not. */
  problem: string | undefined;
  readonly #settings: ServerSettings;
  readonly #state: () => ServerState;
  readonly #onWantsRecords: () => void;
  readonly #log: Logger;
  #server: ServerProcess | undefined;
  #last: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #retryMs = RETRY_MS_MIN;
  #wantsCounts = false;
  #isClosed = false;

  constructor(
    settings: ServerSettings,
    state: () => ServerState,
    onWantsRecords: () => void,
    log: Logger,
  ) {
    this.#onWantsRecords = onWantsRecords;
    this.#settings = settings;
    this.#state = state;
    this.#log = log;
  }

  /** Sends the state soon. */
  changed(): void {
    this.#flushIn(COALESCE_MS);
  }

  /** Resolves when the server answers with the present state, or has failed; see `problem`. */
  flush(): Promise<void> {
    this.#next ??= this.#last.then(() => {
      this.#next = undefined;
      return this.#send();
    });
    this.#last = this.#next;
    return this.#next;
  }

  /** Returns the server's present counts, or undefined if none runs. */
  async counts(): Promise<Counts | undefined> {
    if (this.#server === undefined) return undefined;
    this.#wantsCounts = true;
    await this.flush();
    return this.#server?.counts;
  }

  /** Sends the state a last time, and leaves the server to the containers that still run. */
  async close(): Promise<void> {
    if (this.#server !== undefined) await this.flush();
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#server?.detach();
  }

  async #send(): Promise<void> {
    if (this.#isClosed) return;
    try {
      const state = this.#state();
      // A machine that has never run a container needs no server.
      if (this.#server !== undefined || state.table.clients.length > 0) {
        this.#server ??= this.#start();
        const wantsCounts = this.#wantsCounts;
        this.#wantsCounts = false;
        await this.#server.update(state, { wantsCounts });
      }
      this.problem = undefined;
      this.#retryMs = RETRY_MS_MIN;
    } catch (error) {
      this.#fail(messageOf(error));
    }
  }

  #start(): ServerProcess {
    const server = new ServerProcess(this.#settings, this.#onWantsRecords);
    void server.exited.then((reason) => {
      if (this.#server === server) this.#fail(reason);
    });
    return server;
  }

  #fail(reason: string): void {
    if (this.#isClosed) return;
    if (reason !== this.problem)
      this.#log.warn({ reason }, "the name server failed; restarting it");
    this.problem = reason;
    this.#server?.detach();
    this.#server = undefined;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#flushIn(this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
  }

  #flushIn(ms: number): void {
    if (this.#isClosed) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      void this.flush();
    }, ms);
  }
}
