import { versionOfSwitches } from "../../state/rollouts/replacements.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { machineOfAttachment, networkRevision } from "./attachments.js";

type View = Pick<ClusterView, "records" | "machines" | "versionOf" | "machinesVersion">;

/** Every machine works through each batch, so the time between batches grows with their number. */
const INTERVAL_MS_PER_PEER = 100;
const INTERVAL_MS_MAX = 3_000;
/** An overloaded machine spends at most one part in this many of its time on batches. */
const INTERVAL_PER_DURATION = 10;
/** That stretches the interval by at most this factor. */
const STRETCH_MAX = 4;
/** Well below the second for which a withdrawn container keeps serving; see `drainConnections`. */
const URGENT_MS = 200;
/** After a quiet time, so many batches go without a wait. That covers the start of one service. */
const BURST = 3;

/**
 * Groups the changes of the cluster's network records into batches, so that a machine's work follows
 * the duration of a deployment and not its size. In a burst, new containers wait for the next batch.
 * Withdrawn containers and changes of the tunnel are urgent, because connections fail until they apply.
 * So are planned replacements, for which clients wait.
 */
export class ChangeBatches implements Disposable {
  readonly #view: View;
  readonly #apply: () => Promise<unknown>;
  #revision = "";
  #topology = 0;
  #replacements = "";
  /** The attachments of live machines at the last change. */
  #attachments: View["records"]["attachment"] = new Map();
  /** How much of the burst was used up after the last batch. Each interval gives one batch back. */
  #used = 0;
  #lastBatchMs = Number.NEGATIVE_INFINITY;
  #lastDurationMs = 0;
  #dueMs = Number.POSITIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** `apply` resolves when the batch is done, and never rejects. */
  constructor(view: View, apply: () => Promise<unknown>) {
    this.#view = view;
    this.#apply = apply;
  }

  /** Call this after each change of the view. */
  viewChanged(): void {
    const revision = networkRevision(this.#view);
    if (revision === this.#revision) return;
    this.#revision = revision;

    const topology = this.#view.versionOf("networkSettings", "subnet", "networkPeer", "member");
    const replacements = versionOfSwitches(this.#view);
    const isUrgent =
      this.#takeWithdrawal() || topology !== this.#topology || replacements !== this.#replacements;
    this.#replacements = replacements;
    this.#topology = topology;
    this.request({ isUrgent });
  }

  /** Asks for a batch. It is applied before this returns, unless there have just been others. */
  request({ isUrgent = false }: { readonly isUrgent?: boolean } = {}): void {
    const regularMs = this.#lastBatchMs + (this.#used - BURST + 1) * this.#intervalMs();
    const dueMs = isUrgent ? Math.min(regularMs, this.#lastBatchMs + URGENT_MS) : regularMs;
    if (this.#isClosed || dueMs >= this.#dueMs) return;

    clearTimeout(this.#timer);
    this.#dueMs = dueMs;
    const waitMs = dueMs - performance.now();
    if (waitMs > 0) this.#timer = setTimeout(() => this.#run(), waitMs);
    else this.#run();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  #run(): void {
    const nowMs = performance.now();
    const regained = (nowMs - this.#lastBatchMs) / Math.max(1, this.#intervalMs());
    // The limit keeps a series of urgent batches from delaying the next one by more than an interval.
    this.#used = Math.min(Math.max(0, this.#used - regained) + 1, BURST);
    this.#lastBatchMs = nowMs;
    this.#dueMs = Number.POSITIVE_INFINITY;
    void this.#apply().then(() => {
      this.#lastDurationMs = performance.now() - nowMs;
    });
  }

  #intervalMs(): number {
    const peers = Math.max(0, this.#view.records.subnet.size - 1);
    const usualMs = Math.min(peers * INTERVAL_MS_PER_PEER, INTERVAL_MS_MAX);
    const loadedMs = this.#lastDurationMs * INTERVAL_PER_DURATION;
    return Math.max(usualMs, Math.min(loadedMs, usualMs * STRETCH_MAX));
  }

  /** Tells whether a container has left its address or stopped serving since the last call. */
  #takeWithdrawal(): boolean {
    const { records, machines } = this.#view;
    const before = this.#attachments;
    const isLive = (key: string): boolean => machines.has(machineOfAttachment(key));
    this.#attachments = new Map([...records.attachment].filter(([key]) => isLive(key)));

    for (const [key, { value: earlier }] of before) {
      const current = this.#attachments.get(key)?.value;
      if (current?.address !== earlier.address) return true;
      if (earlier.healthy && !current.healthy) return true;
    }
    return false;
  }
}
