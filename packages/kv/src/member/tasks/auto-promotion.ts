import type { Backend } from "../../server/backend.js";
import { attributesOf, publicId } from "../../server/member-record.js";
import type { ClusterService } from "../../server/services/cluster-service.js";
import type { BackgroundTask } from "./background-task.js";

/** Interval between checks of the learners. */
const CHECK_MS = 1000;

/** On the leader, promotes learners as soon as they have caught up. */
export class AutoPromotion implements BackgroundTask {
  readonly #backend: Backend;
  readonly #cluster: ClusterService;
  readonly #timer: NodeJS.Timeout;
  #running = false;

  constructor(backend: Backend, cluster: ClusterService) {
    this.#backend = backend;
    this.#cluster = cluster;
    this.#timer = setInterval(() => this.check(), CHECK_MS);
    this.#timer.unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async check(): Promise<void> {
    const { log } = this.#backend;
    if (this.#running || !log.isLeader) return;
    this.#running = true;
    for (const member of log.members()) {
      if (!member.learner || attributesOf(member).name === "") continue;
      await this.#cluster.promote(publicId(member.id)).catch(() => {
        // The learner is behind, or another change is in progress. The next check retries.
      });
    }
    this.#running = false;
  }
}
