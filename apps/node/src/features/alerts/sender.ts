import { isDeepStrictEqual } from "node:util";
import type { Finding } from "@flotilla/client";
import { backgroundTask } from "../../background-task.js";
import { withLimit } from "../../limited.js";
import { announcementsAfter } from "../../state/announcements.js";
import { encodeRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import { keyHolders } from "../secrets/index.js";
import { Outbox } from "./outbox.js";
import type { Receivers, SealedReceiver } from "./receivers.js";
import type { DeliveryState } from "./records.js";

/** The time between diagnoses, unless a receiver's delay needs a shorter one. */
const CHECK_MS = 15_000;
const DIAGNOSIS_MS = 20_000;
const STORE_MS = 3_000;

/** Returns the running managers that can send alerts, longest running first. The first one does. */
export function sendersOf(view: ClusterView): string[] {
  return keyHolders(view)
    .flatMap(({ id }) => view.machines.get(id) ?? [])
    .filter(({ value }) => !value.worker)
    .sort((a, b) => a.createRevision - b.createRevision)
    .map(({ value }) => value.id);
}

/** The parts of the daemon that {@link Sender} uses. */
export interface SenderOptions
  extends Pick<FeatureContext, "store" | "keys" | "view" | "machineId" | "log"> {
  readonly receivers: Pick<Receivers, "deliver">;
  readonly diagnose: (signal: AbortSignal) => Promise<readonly Finding[]>;
  readonly hasLease: () => boolean;
  readonly signal: AbortSignal;
}

/**
 * Runs doctor's checks and sends the alerts, while this machine is the first of {@link sendersOf}.
 * That is not the engine's leader, because a missing engine must be reported too.
 *
 * The state in memory counts, and the store has a copy for the next sender. So a store that refuses
 * writes neither stops nor repeats alerts.
 */
export class Sender {
  readonly #options: SenderOptions;
  /** By encrypted URL, which differs if a receiver is added again. */
  #outboxes = new Map<string, Outbox>();
  #checkedAt = Number.NEGATIVE_INFINITY;

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  async pass(receivers: readonly SealedReceiver[]): Promise<void> {
    const { view, diagnose, signal } = this.#options;
    if (receivers.length === 0 || !this.#isSender()) {
      this.#outboxes.clear();
      return;
    }
    const intervalMs = Math.min(CHECK_MS, ...receivers.map(({ receiver }) => receiver.delayMs / 4));
    if (performance.now() - this.#checkedAt < intervalMs) return;
    this.#checkedAt = performance.now();
    const findings = await withLimit(signal, DIAGNOSIS_MS, diagnose);
    if (!this.#isSender()) return;
    const known = this.#outboxes;
    this.#outboxes = new Map();
    await Promise.all(
      receivers.map(async (each) => {
        const outbox = known.get(each.sealedUrl) ?? this.#open(each);
        this.#outboxes.set(each.sealedUrl, outbox);
        const added = view.records.alertReceiver.get(each.name)?.createRevision ?? Infinity;
        await outbox.update(findings, Date.now(), announcementsAfter(view, added));
        await this.#save(each.name, outbox.state);
      }),
    );
  }

  #isSender(): boolean {
    const { view, machineId, hasLease } = this.#options;
    return hasLease() && sendersOf(view)[0] === machineId;
  }

  #open(target: SealedReceiver): Outbox {
    const { view, receivers, signal } = this.#options;
    const state = view.records.alertState.get(target.name)?.value;
    return new Outbox(target.receiver, state, (changes) =>
      receivers.deliver(target, changes, signal),
    );
  }

  async #save(name: string, state: DeliveryState): Promise<void> {
    const { store, keys, view, log } = this.#options;
    const receiver = view.records.alertReceiver.get(name);
    const stored = view.records.alertState.get(name)?.value ?? { tracked: [] };
    if (receiver === undefined || isDeepStrictEqual(stored, state)) return;
    if (state.error !== undefined && state.error !== stored.error) {
      log.warn({ receiver: name, reason: state.error }, "cannot deliver an alert; retrying");
    }
    const request = {
      compare: [unchanged(keys.of("alertReceiver", name), receiver.modRevision)],
      success: [putOp(keys.of("alertState", name), encodeRecord("alertState", state))],
    };
    // A shutdown does not cancel this write, or the next sender would repeat the last message.
    // If it fails, the next pass tries again.
    const saving = store.txn(request, { signal: AbortSignal.timeout(STORE_MS) });
    await backgroundTask(log, `save the state of the alert receiver ${name}`).watch(saving);
  }
}
