import { createRequire } from "node:module";
import { Worker } from "node:worker_threads";
import { messageOf } from "@flotilla/internal";
import { ImageError } from "../errors.js";
import { CHUNK_BYTES } from "../system/files.js";
import { packageFile } from "../system/syscalls.js";
import { Feed } from "./feed.js";
import type { JobName, Jobs } from "./jobs/index.js";
import { type JobMessage, type JobRequest, SLOTS } from "./protocol.js";

/** An idle thread holds about 10 MB, so it exits soon. */
const IDLE_TIMEOUT_MS = 5_000;

/** Options of one job. */
export interface JobOptions {
  readonly signal?: AbortSignal | undefined;
  readonly input?: AsyncIterable<Uint8Array> | undefined;
  /** Resolves when the files that the job reads are complete. A rejection stops the job. */
  readonly ready?: Promise<unknown> | undefined;
  readonly onProgress?: ((bytes: number) => void) | undefined;
}

interface Thread {
  readonly worker: Worker;
  readonly ring: SharedArrayBuffer;
  /** Receives the messages of the running job. */
  listener?: ((message: JobMessage) => void) | undefined;
  idleTimer?: NodeJS.Timeout;
}

type Outcome = Extract<JobMessage, { type: "done" | "failed" }>;

function workerScript(): string {
  if (!import.meta.url.endsWith(".ts")) return packageFile("dist/worker.js");
  const bundle = createRequire(import.meta.url)(packageFile("src/worker/from-source.cjs"));
  return bundle(packageFile("src/worker/main.ts"));
}

/**
 * Runs each job on a thread of its own and reuses idle threads. Callers bound the number of jobs.
 * Threads die with the process, so a killed process leaves nothing that still writes to the store.
 */
export class WorkerPool {
  readonly #idle = new Set<Thread>();
  #closed = false;

  /** Runs a job. If the signal aborts, rejects after the job has stopped and cleaned up. */
  async run<Name extends JobName>(
    name: Name,
    args: Parameters<Jobs[Name]>[0],
    { signal, input, ready, onProgress }: JobOptions = {},
  ): Promise<Awaited<ReturnType<Jobs[Name]>>> {
    signal?.throwIfAborted();
    const thread = this.#acquire();
    const feed = new Feed(thread.ring);
    const stop = (): void => feed.stop();
    signal?.addEventListener("abort", stop);
    if (ready === undefined) feed.markReady();
    else ready.then(() => feed.markReady(), stop);
    const outcome = await new Promise<Outcome>((resolve) => {
      thread.listener = (message) => {
        if (message.type === "consumed") feed.consumed();
        else if (message.type === "progress") onProgress?.(message.bytes);
        else resolve(message);
      };
      const request: JobRequest = { name, args, control: feed.control, ring: thread.ring };
      thread.worker.postMessage(request);
      if (input) void feed.copy(input);
    });
    signal?.removeEventListener("abort", stop);
    feed.stop();
    thread.listener = undefined;
    if (outcome.type === "done") {
      this.#release(thread);
      return outcome.result as Awaited<ReturnType<Jobs[Name]>>;
    }
    if (outcome.reusable) this.#release(thread);
    else void this.#retire(thread);
    signal?.throwIfAborted();
    if (feed.failure) throw feed.failure.error;
    throw new ImageError(outcome.code, outcome.message, { hint: outcome.hint });
  }

  /** Stops the idle threads. Running threads stop when their jobs end. */
  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([...this.#idle].map((thread) => this.#retire(thread)));
  }

  #acquire(): Thread {
    const [idle] = this.#idle;
    if (idle === undefined) return this.#start();
    this.#idle.delete(idle);
    clearTimeout(idle.idleTimer);
    idle.worker.ref();
    return idle;
  }

  #start(): Thread {
    const worker = new Worker(workerScript(), {
      execArgv: [],
      resourceLimits: { maxYoungGenerationSizeMb: 4 },
    });
    const thread: Thread = { worker, ring: new SharedArrayBuffer(SLOTS * CHUNK_BYTES) };
    const fail = (reason: string): void => {
      this.#idle.delete(thread);
      const message = `the image worker thread failed: ${reason}`;
      thread.listener?.({ type: "failed", code: "io", message, hint: undefined, reusable: false });
    };
    worker.on("message", (message: JobMessage) => thread.listener?.(message));
    worker.on("error", (error) => fail(messageOf(error)));
    worker.on("exit", (status) => fail(`it exited with status ${status}`));
    return thread;
  }

  #release(thread: Thread): void {
    if (this.#closed) return void this.#retire(thread);
    this.#idle.add(thread);
    thread.worker.unref();
    thread.idleTimer = setTimeout(() => this.#retire(thread), IDLE_TIMEOUT_MS).unref();
  }

  async #retire(thread: Thread): Promise<void> {
    this.#idle.delete(thread);
    clearTimeout(thread.idleTimer);
    thread.worker.ref();
    await thread.worker.terminate();
  }
}
