import { randomUUID } from "node:crypto";
import type { PutDeployment, SubmittedDeployment, Turn } from "./api/deployments/routes.js";
import type { CallOptions } from "./call.js";
import type { Client } from "./client.js";
import { ClientError } from "./errors.js";
import { withRetries } from "./outages.js";

/** The cluster drops a place after 30 s without renewal. */
const RENEWAL_MS = 5_000;

/** Options of a `QueueTicket`. Its signal aborts all requests, except the one that leaves the queue. */
export interface QueueTicketOptions extends CallOptions {
  /** The time at which the caller began, from `performance.now()`. The queue is in this order. */
  readonly beganMs?: number;
  /** Called once for each deployment that the ticket waits for, with the number of places ahead. */
  readonly onWait?: (active: NonNullable<Turn["active"]>, ahead: number) => void;
}

/** Tells whether a request was refused because another deployment of the project came first. */
export function isOvertaken(error: unknown): boolean {
  return ClientError.is(error) && error.code === "deployment-in-progress";
}

/**
 * One deployment's place in the queue of its project. It joins the queue only if it has to wait, and
 * leaves it when it is disposed.
 *
 * @example
 * ```ts
 * await using ticket = new QueueTicket(api, "shop");
 * await ticket.submitInTurn({ request: { action: "restart" } });
 * await api.deployments.wait("shop", ticket.id);
 * ```
 */
export class QueueTicket implements AsyncDisposable {
  /** The ID of the deployment. */
  readonly id: string = randomUUID();
  readonly #api: Pick<Client, "deployments">;
  readonly #project: string;
  readonly #beganMs: number;
  readonly #onWait: QueueTicketOptions["onWait"];
  readonly #callOptions: CallOptions;
  #state: "new" | "queued" | "used" = "new";
  #renewal: NodeJS.Timeout | undefined;
  /** The last renewal. If it arrived after the ticket has left, it would queue it again. */
  #renewing: Promise<unknown> = Promise.resolve();
  /** The last deployment that `onWait` was called for. */
  #announced: string | undefined;

  constructor(api: Pick<Client, "deployments">, project: string, options: QueueTicketOptions = {}) {
    const { beganMs = performance.now(), onWait, signal } = options;
    this.#api = api;
    this.#project = project;
    this.#beganMs = beganMs;
    this.#onWait = onWait;
    this.#callOptions = signal === undefined ? {} : { signal };
  }

  /** Tells whether the cluster has the deployment. */
  get isUsed(): boolean {
    return this.#state === "used";
  }

  /**
   * Submits the deployment as soon as it is its turn. Rejects with `deployment-in-progress` if that
   * has not come after about `waitMs` milliseconds, or if `body.after` is outdated, which no wait cures.
   */
  async submitInTurn(body: PutDeployment, waitMs: number = Infinity): Promise<SubmittedDeployment> {
    const deadline = performance.now() + waitMs;
    for (;;) {
      try {
        return await this.submit(body);
      } catch (error) {
        const canWait = body.after === undefined && performance.now() < deadline;
        if (!isOvertaken(error) || !canWait) throw error;
      }
      await this.#waitUntil(deadline);
    }
  }

  /**
   * Submits the deployment now, and repeats the request while the cluster is unavailable. Rejects with
   * `deployment-in-progress` if it is not its turn.
   */
  async submit(body: PutDeployment): Promise<SubmittedDeployment> {
    const submitted = await this.#repeat(() =>
      this.#api.deployments.submit(this.#project, this.id, body, this.#callOptions),
    );
    this.markUsed();
    return submitted;
  }

  /**
   * Waits until the project is free and all who began earlier have had their turn. The ticket then
   * keeps the first place while the caller prepares its request.
   */
  wait(): Promise<void> {
    return this.#waitUntil(Infinity);
  }

  /** Records that the caller has reserved the project under this ID, which gives up its place. */
  markUsed(): void {
    clearInterval(this.#renewal);
    this.#state = "used";
  }

  /** Leaves the queue. If that fails, the place expires. */
  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#renewal);
    if (this.#state !== "queued") return;
    this.#state = "new";
    await this.#renewing;
    await this.#api.deployments.leaveQueue(this.#project, this.id).catch(() => undefined);
  }

  async #waitUntil(deadline: number): Promise<void> {
    clearInterval(this.#renewal);
    if (this.#state === "new") this.#state = "queued";

    for (;;) {
      const { isNext, active, ahead } = await this.#repeat(() => this.#requestTurn());
      if (isNext) break;
      if (performance.now() >= deadline) return;
      if (active === undefined || active.id === this.#announced) continue;
      this.#announced = active.id;
      this.#onWait?.(active, ahead);
    }

    this.#renewal = setInterval(() => {
      this.#renewing = this.#requestTurn().catch(() => undefined);
    }, RENEWAL_MS);
  }

  /** Takes or renews the place. The cluster responds once it is next, or after a few seconds. */
  #requestTurn(): Promise<Turn> {
    const ageMs = Math.ceil(performance.now() - this.#beganMs);
    return this.#api.deployments.awaitTurn(this.#project, this.id, { ageMs }, this.#callOptions);
  }

  /** Repeats a request through an outage. The deployment's ID makes that safe. */
  #repeat<T>(request: () => Promise<T>): Promise<T> {
    return withRetries(request, { ...this.#callOptions, isIdempotent: true });
  }
}
