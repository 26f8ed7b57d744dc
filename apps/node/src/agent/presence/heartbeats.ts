import { messageOf, sleep } from "@flotilla/internal";
import type { Logger } from "pino";
import { withLimit } from "../../limited.js";
import { RetryDelay } from "../../retry-delay.js";
import { untilSlotMs } from "./beat-slots.js";
import { isDuplicate } from "./duplicate-machine.js";
import type { Due } from "./lease-sizing.js";
import { isLeaseLost, RETRY_MS } from "./machine-lease.js";
import type { PresenceParts, Registration } from "./registration.js";

/** The settings of {@link Heartbeats}. */
export interface HeartbeatsOptions {
  /**
   * Called before each heartbeat. Rejects if this machine no longer receives cluster updates. The
   * machine then counts as partitioned, and others take over its cluster-wide roles.
   */
  readonly follows?: (signal: AbortSignal) => Promise<void>;
  readonly log: Logger;
}

/**
 * Renews the machine's lease, and registers again after it has expired. Heartbeats share the daemon's
 * thread with Raft, and wait for no write.
 */
export class Heartbeats {
  /** Rejects if another live machine has this one's ID, which ends the heartbeats. */
  readonly failed: Promise<never>;
  readonly #options: HeartbeatsOptions;
  readonly #parts: PresenceParts;
  readonly #registration: Registration;
  readonly #abort = new AbortController();
  #reject: (error: Error) => void = () => undefined;
  #running: Promise<void> | undefined;

  constructor(options: HeartbeatsOptions, parts: PresenceParts, registration: Registration) {
    this.#options = options;
    this.#parts = parts;
    this.#registration = registration;
    this.failed = new Promise((_, reject) => {
      this.#reject = reject;
    });
    this.failed.catch(() => undefined);
  }

  start(): void {
    this.#running = this.#beat();
  }

  /** Resolves once no heartbeat, registration or change of the TTL is in progress. The lease stays. */
  async stop(): Promise<void> {
    this.#abort.abort();
    await Promise.all([this.#running, this.#parts.sizing.resizing, this.#registration.returning]);
  }

  async #beat(): Promise<void> {
    const { lease } = this.#parts;
    const { signal } = this.#abort;
    while (!signal.aborted) {
      // The lease counts from when the last heartbeat was sent, so a slow answer shortens the pause.
      const leftMs = Math.round(lease.intervalMs - lease.silentMs);
      const wantedMs = lease.hasGrown ? untilSlotMs(leftMs, lease.intervalMs, Date.now()) : leftMs;
      const pauseMs = Math.max(RETRY_MS.first, wantedMs);
      const dueAt = performance.now() + pauseMs;
      await sleep(pauseMs, signal);

      const due = { at: dueAt, ttlSeconds: lease.ttlSeconds };
      const retry = new RetryDelay(RETRY_MS);
      while (!signal.aborted && !(await this.#tryBeat(due, signal))) {
        await sleep(retry.next(lease.attemptMs), signal);
      }
    }
  }

  /** Renews the lease, or registers again if it has expired. Returns whether that succeeded. */
  async #tryBeat(due: Due, signal: AbortSignal): Promise<boolean> {
    const { record, lease, sizing } = this.#parts;
    const { current } = lease;
    try {
      if (current === undefined) {
        // Each lease that was granted in vain doubles the next one.
        sizing.measure({ at: due.at, ttlSeconds: lease.ttlSeconds });
        await this.#registration.registerAgain(signal);
        return true;
      }

      const timeoutMs = Math.ceil(sizing.heartbeatMs(due));
      await withLimit(signal, timeoutMs, async (attempt) => {
        await this.#options.follows?.(attempt);
        const sent = performance.now();
        // Each further member that is tried gets the same work.
        const patience = { attemptMs: lease.attemptMs, timeoutMs };
        const ended = sizing.growIfLate(current, due, signal);
        await current.renew({ signal: attempt, ...(lease.hasGrown && patience) }).finally(ended);
        lease.noteContact(sent);
      });

      // Writes are not awaited, so that they cannot delay the next heartbeat.
      sizing.measure(due);
      this.#registration.startReturn(current, signal);
      sizing.startResize(current, signal);
      record.startPublish(lease, signal);
      return true;
    } catch (error) {
      if (!signal.aborted) this.#beatFailed(error);
      return false;
    }
  }

  #beatFailed(error: unknown): void {
    const { log } = this.#options;
    const { lease } = this.#parts;
    lease.problem = messageOf(error);
    if (isDuplicate(error)) {
      this.#reject(error);
      this.#abort.abort();
    } else if (isLeaseLost(error)) {
      log.warn("machine lease expired; registering again");
      lease.current?.abandon();
      lease.current = undefined;
    } else {
      log.warn({ reason: messageOf(error) }, "the store did not answer a heartbeat");
    }
  }
}
