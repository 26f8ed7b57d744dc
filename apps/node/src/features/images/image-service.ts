import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { ClientError } from "@flotilla/client";
import { Connection, readOutcome } from "@flotilla/client/internal";
import type { Logger } from "pino";
import { JobError, toJobError } from "../../job-error.js";
import type { AciExport, ExportEntry, JobOptions, Jobs, ServiceSettings } from "./jobs.js";

/** The process exits after this long without a job, which returns its memory. */
const IDLE_MS = 20_000;
/** If it is needed again within this time, as for a frequent job, it waits as long from then on. */
const RECURRING_MS = 300_000;
/** A process that a build or a pull has grown to this size exits much sooner. A new one takes 0.2 s to start. */
const GROWN_BYTES = 100 * 1024 * 1024;
const GROWN_IDLE_MS = 4_000;
/** On a machine that is never idle, the process would keep growing. After this many jobs, it exits between two. */
const JOBS_PER_PROCESS = 100;
const RESPONSE_MS = 120_000;
/** Characters of the process's standard error that are kept to explain its exit. */
const STDERR_LIMIT = 2_000;

interface Running {
  readonly child: ChildProcess;
  readonly ready: Promise<unknown>;
  /** Resolves to the reason. */
  readonly exited: Promise<string>;
  jobsStarted: number;
  readonly idleMs: number;
}

/**
 * Runs image jobs in a child process that starts on demand and owns the image store. A process
 * rather than a thread, because threads share libuv's pool with the Raft log's writes.
 */
export class ImageService {
  readonly #settings: ServiceSettings;
  readonly #log: Logger;
  readonly #connection: Connection;
  #running: Running | undefined;
  #previous: Promise<unknown> | undefined;
  #jobs = 0;
  #idle: NodeJS.Timeout | undefined;
  /** By `performance.now()`. */
  #lastJobEndedAt = Number.NEGATIVE_INFINITY;
  #isClosed = false;
  /** When a job last failed for lack of disk space, by `performance.now()`. */
  outOfSpaceAt: number = Number.NEGATIVE_INFINITY;

  constructor(settings: ServiceSettings, log: Logger) {
    this.#settings = settings;
    this.#log = log;
    const endpoints = [`unix://${settings.socket}`];
    this.#connection = new Connection({ endpoints, timeoutMs: RESPONSE_MS });
  }

  /** Runs a job. Rejects with JobError, or with the signal's reason. */
  run<T extends keyof Jobs>(
    type: T,
    body: Jobs[T]["takes"],
    { signal, onProgress, upload }: JobOptions = {},
  ): Promise<Jobs[T]["gives"]> {
    return this.#use(signal, async () => {
      const request = { method: "POST", path: `/${type}`, body, upload, signal };
      return readOutcome(await this.#connection.open(request), onProgress);
    });
  }

  /** Starts the process for a job that is about to come. Never rejects. */
  async wake(): Promise<void> {
    await this.#use(undefined, async () => undefined).catch(() => undefined);
  }

  /** Passes an archive of stored images, or the ACI of one, to `read`. */
  export(
    body: readonly ExportEntry[] | AciExport,
    signal: AbortSignal,
    read: (archive: IncomingMessage) => Promise<void>,
  ): Promise<void> {
    return this.#use(signal, async () =>
      read(await this.#connection.open({ method: "POST", path: "/export", body, signal })),
    );
  }

  /** Aborts all jobs and waits for the process to exit. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#idle);
    this.#stop();
    await this.#previous;
  }

  async #use<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    this.#jobs++;
    clearTimeout(this.#idle);
    try {
      await this.#previous;
      if (this.#isClosed) throw new JobError("unavailable", "flotillad is shutting down");
      this.#running ??= this.#start();
      this.#running.jobsStarted++;
      await this.#running.ready;
      return await work();
    } catch (error) {
      signal?.throwIfAborted();
      if (!ClientError.is(error) || !["unreachable", "uncertain"].includes(error.code)) {
        const failure = toJobError(error);
        if (failure.code === "no-space") this.outOfSpaceAt = performance.now();
        throw failure;
      }
      const message = `the image service did not finish the job: ${error.message}`;
      throw new JobError("unavailable", message, "see flotillad's log, then try again");
    } finally {
      if (--this.#jobs === 0) this.#onLastJobDone();
    }
  }

  #onLastJobDone(): void {
    this.#lastJobEndedAt = performance.now();
    if ((this.#running?.jobsStarted ?? 0) >= JOBS_PER_PROCESS) this.#stop();
    else this.#idle = setTimeout(() => this.#onIdle(), GROWN_IDLE_MS).unref();
  }

  #onIdle(): void {
    if (this.#running === undefined) return;
    const { child, idleMs } = this.#running;
    if (residentBytes(child.pid) >= GROWN_BYTES) this.#stop();
    else this.#idle = setTimeout(() => this.#stop(), idleMs - GROWN_IDLE_MS).unref();
  }

  #start(): Running {
    const root = dirname(createRequire(import.meta.url).resolve("@flotilla/node/package.json"));
    const args = [join(root, "dist/image-service.js"), JSON.stringify(this.#settings)];
    // Its own process group keeps a terminal's Ctrl-C away. It exits when its input closes.
    const child = spawn(process.execPath, args, { detached: true });
    child.stdin.on("error", () => undefined);
    let stderr = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr = (stderr + text).slice(-STDERR_LIMIT);
    });
    const exited = once(child, "exit").then(
      ([code, signal]) => stderr.trim() || `it ended with ${signal ?? `status ${code}`}`,
      (error: Error) => error.message,
    );
    const failed = exited.then((reason) => {
      if (this.#running?.child === child) {
        this.#running = undefined;
        this.#log.warn({ reason }, "the image service exited");
      }
      throw new JobError("failed", `cannot start the image service: ${reason}`);
    });
    const ready = Promise.race([once(child.stdout, "data"), failed]);
    const isRecurring = performance.now() - this.#lastJobEndedAt < RECURRING_MS;
    return { child, exited, ready, jobsStarted: 0, idleMs: isRecurring ? RECURRING_MS : IDLE_MS };
  }

  #stop(): void {
    const running = this.#running;
    if (running === undefined) return;
    this.#running = undefined;
    running.child.stdin?.end();
    this.#previous = running.exited;
  }
}

/** Returns 0 if the process has exited. */
function residentBytes(pid: number | undefined): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    return Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1] ?? 0) * 1024;
  } catch {
    return 0;
  }
}
