import { randomUUID } from "node:crypto";
import type { DeploymentInfo, Turn } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { onInterrupt } from "../../local-process/on-interrupt.js";
import { printable } from "../../output/printable.js";
import { shortTime } from "../../output/times.js";
import { withRetries } from "../cluster-poller.js";

/** The cluster drops a place after 30 s without renewal. */
const RENEWAL_MS = 5_000;

/** One command's place in a project's queue of deployments. It joins the queue only in `wait`. */
export class QueueTicket implements AsyncDisposable {
  /** The ID of the command's deployment. */
  readonly id: string = randomUUID();
  readonly #context: Context;
  readonly #project: string;
  readonly #beganMs: number;
  /** The handler that leaves the queue on Ctrl-C. It is set exactly while the command is queued. */
  #interruption: Disposable | undefined;
  #renewal: NodeJS.Timeout | undefined;
  /** The last renewal. If it arrived after the command has left, it would queue it again. */
  #renewing: Promise<unknown> = Promise.resolve();
  /** The deployment that the last message was about. */
  #announced: string | undefined;
  #isUsed = false;

  /** `beganMs` is the time at which the command began, from `performance.now()`. */
  constructor(context: Context, project: string, beganMs: number = performance.now()) {
    this.#context = context;
    this.#project = project;
    this.#beganMs = beganMs;
  }

  /** Waits until the project is free and all commands that began earlier have had their turn. */
  async wait(): Promise<void> {
    clearInterval(this.#renewal);
    this.#interruption ??= onInterrupt(() => this[Symbol.asyncDispose]());

    for (;;) {
      const turn = await withRetries(() => this.#requestTurn(), ["uncertain"]);
      if (turn.isNext) break;
      if (turn.active) this.#announce(turn.active, turn.ahead);
    }

    // Keep the first place while the command prepares its request.
    this.#renewal = setInterval(() => {
      this.#renewing = this.#requestTurn().catch(() => undefined);
    }, RENEWAL_MS);
  }

  /** Records that the cluster has the command's deployment, which takes it out of the queue. */
  markUsed(): void {
    this.#isUsed = true;
    this.#stopWaiting();
  }

  /** Tells whether the cluster has the command's deployment. */
  get isUsed(): boolean {
    return this.#isUsed;
  }

  #stopWaiting(): void {
    clearInterval(this.#renewal);
    this.#interruption?.[Symbol.dispose]();
    this.#interruption = undefined;
  }

  /** Leaves the queue. If that fails, the place expires. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#interruption === undefined) return;
    this.#stopWaiting();
    await this.#renewing;
    await this.#context.api.deployments.leaveQueue(this.#project, this.id).catch(() => undefined);
  }

  /** Takes or renews the place. The cluster responds once it is next, or after a few seconds. */
  #requestTurn(): Promise<Turn> {
    const ageMs = Math.ceil(performance.now() - this.#beganMs);
    return this.#context.api.deployments.awaitTurn(this.#project, this.id, { ageMs });
  }

  /** Prints which deployment the command waits for, once for each. */
  #announce(other: Pick<DeploymentInfo, "id" | "action" | "author" | "at">, ahead: number): void {
    const { id, action, author, at } = other;
    const { warn } = this.#context;
    if (id === this.#announced) return;
    this.#announced = id;
    const more = ahead === 0 ? "" : `, and for ${ahead} more in the queue`;
    warn(printable(`Waiting for the ${action} that ${author} began at ${shortTime(at)}${more}.`));
    warn(`  hint: flotilla compose -p ${this.#project} cancel stops it`);
  }
}
