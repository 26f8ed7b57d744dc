import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { withLimit } from "../../limited.js";
import { PassLoop } from "../../pass-loop.js";
import type { AuditQueue } from "./queue.js";
import type { AuditRecord } from "./records.js";
import { BATCH } from "./routes.js";

/** In milliseconds. */
const PASS_MS = 1_000;
const WRITE_MS = 5_000;
const CLOSE_MS = 1_000;

/** Stores entries, or rejects. */
export type Sink = (records: readonly AuditRecord[], signal: AbortSignal) => Promise<void>;

/** Empties the queue once a second. No request waits for it. */
export class AuditWriter {
  readonly #queue: AuditQueue;
  readonly #sink: Sink;
  readonly #log: Logger;
  readonly #loop: PassLoop;
  readonly #closing = new AbortController();
  #writing: Promise<void> | undefined;

  constructor(queue: AuditQueue, sink: Sink, log: Logger) {
    this.#queue = queue;
    this.#sink = sink;
    this.#log = log;
    this.#loop = new PassLoop({
      task: "flush the audit queue",
      pass: () => this.flush(),
      intervalMs: PASS_MS,
      log,
      rest: { when: () => queue.isEmpty, until: [queue] },
    });
  }

  /** Writes a batch of the entries that wait now. If that fails, they keep waiting. */
  async flush(): Promise<void> {
    await this.#writing;
    this.#writing ??= this.#write(this.#queue.peek(BATCH), this.#closing.signal, WRITE_MS).finally(
      () => {
        this.#writing = undefined;
      },
    );
    await this.#writing;
  }

  /** Makes one last, short attempt. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#loop[Symbol.asyncDispose]();
    const waiting = this.#queue.peek(Number.POSITIVE_INFINITY, { isLast: true });
    await this.#write(waiting, new AbortController().signal, CLOSE_MS);
    const lost = this.#queue.peek(Number.POSITIVE_INFINITY).length;
    if (lost > 0) this.#log.warn({ entries: lost }, "audit entries were not stored");
  }

  async #write(records: readonly AuditRecord[], signal: AbortSignal, ms: number): Promise<void> {
    if (records.length === 0) return;
    const task = backgroundTask(this.#log, "store audit entries");
    try {
      await withLimit(signal, ms, async (limit) => {
        for (let at = 0; at < records.length; at += BATCH) {
          const batch = records.slice(at, at + BATCH);
          await this.#sink(batch, limit);
          this.#queue.written(batch);
        }
      });
      task.succeeded();
    } catch (error) {
      if (signal.aborted) return;
      task.failed(error);
    }
  }
}
