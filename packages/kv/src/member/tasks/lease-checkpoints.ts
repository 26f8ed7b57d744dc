import type { Backend } from "../../server/backend.js";
import { reportOutcome } from "../../task-listener.js";
import type { BackgroundTask } from "./background-task.js";

/** Maximum leases per command, as in etcd. Commands are proposed one at a time. */
const BATCH_MAX = 1000;

/**
 * Lease checkpoints, as in etcd. Every `intervalMs`, the leader replicates the remaining time of
 * long leases, so that an election does not reset them to their full TTL.
 */
export class LeaseCheckpoints implements BackgroundTask {
  readonly #backend: Backend;
  readonly #intervalMs: number;
  #timer: NodeJS.Timeout | undefined;
  #term = 0;
  #running = false;

  constructor(backend: Backend, intervalMs: number) {
    this.#backend = backend;
    this.#intervalMs = intervalMs;
  }

  /** Call on every leadership change. */
  leaderChanged(leads: boolean, term: number): void {
    this.stop();
    if (!leads) return;
    this.#term = term;
    this.#timer = setInterval(() => this.#checkpoint(), this.#intervalMs);
    this.#timer.unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#term = 0;
  }

  async #checkpoint(): Promise<void> {
    if (this.#running) return;
    this.#running = true;
    await reportOutcome(
      this.#backend.onTaskOutcome,
      "checkpoint leases",
      this.#propose(this.#term),
    );
    this.#running = false;
  }

  async #propose(term: number): Promise<void> {
    const { lessor, log } = this.#backend;
    const due = lessor.checkpoints(this.#intervalMs);
    while (term === this.#term) {
      const leases = [];
      for (let next = due.next(); next.done !== true; next = due.next()) {
        leases.push(next.value);
        if (leases.length === BATCH_MAX) break;
      }
      if (leases.length === 0) return;
      const command = { type: "lease-checkpoint", term, leases } as const;
      await log.propose(command, { onlyAsLeader: true, term });
    }
  }
}
