import type { KeyRotation as Status } from "@flotilla/client";
import { PassLoop } from "../../../pass-loop.js";
import { machineName } from "../../../state/membership/member-view.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import type { KeyRing } from "../key-ring.js";
import { CURRENT_KEY, keyHolders, managersOf } from "../managers.js";
import { type KeyStep, nextKeyStep } from "./next-step.js";
import { reencrypt } from "./reencrypt.js";

const PASS_MS = 2_000;
const UNREADABLE_MAX = 20;

/** The parts of the daemon that {@link KeyRotation} uses. */
export interface KeyRotationOptions
  extends Pick<FeatureContext, "store" | "keys" | "view" | "machineId" | "log"> {
  readonly ring: KeyRing;
}

/**
 * Replaces the cluster key. The key holder with the lowest ID takes the steps, because the engine's
 * leader need not be a manager. Each write requires that the key's record is unchanged.
 */
export class KeyRotation implements AsyncDisposable {
  readonly #options: KeyRotationOptions;
  readonly #closing = new AbortController();
  readonly #loop: PassLoop;

  constructor(options: KeyRotationOptions) {
    const { view, log } = options;
    this.#options = options;
    const isRotating = (): boolean =>
      view.records.secretKey.get(CURRENT_KEY)?.value.rotation !== undefined;
    this.#loop = new PassLoop({
      task: "rotate the cluster key",
      pass: () => this.#pass(),
      intervalMs: PASS_MS,
      log,
      rest: { when: () => !isRotating(), until: [view] },
    });
    const stop = view.onChange(() => {
      if (isRotating()) this.#loop.wake();
    });
    this.#closing.signal.addEventListener("abort", stop);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await this.#loop[Symbol.asyncDispose]();
  }

  /** Starts a rotation, unless one is in progress. */
  async start(): Promise<void> {
    const { view, ring } = this.#options;
    await ring.obtain();
    await view.refresh();
    const known = view.records.secretKey.get(CURRENT_KEY);
    if (known === undefined || known.value.rotation !== undefined) return;
    const { unreadable: _, ...record } = known.value;
    const rotation = { phase: "distribute", startedAt: Date.now() } as const;
    await this.#write({ ...record, rotation }, known.modRevision);
  }

  status(): Status {
    const { view } = this.#options;
    const record = view.records.secretKey.get(CURRENT_KEY)?.value;
    const step = record && this.#stepOf(record);
    const running = new Set(managersOf(view).map(({ id }) => id));
    const down = [...view.records.member].filter(
      ([id, { value }]) => value.role === "manager" && !value.removed && !running.has(id),
    );
    return {
      ...(record && { key: record.id }),
      phase: record?.rotation?.phase ?? "done",
      waitingFor: (step?.type === "wait" ? step.blockers : []).map(({ id, reason }) => ({
        name: id === undefined ? "a second manager" : machineName(view, id),
        reason,
      })),
      down: down.map(([, { value }]) => value.name).sort(),
      unreadable: record?.unreadable ?? [],
    };
  }

  #stepOf(record: Records["secretKey"]): KeyStep {
    const { view, ring } = this.#options;
    return nextKeyStep({ record, managers: managersOf(view), copies: ring.copiesNeeded });
  }

  async #pass(): Promise<void> {
    const { store, keys, view, ring, machineId, log } = this.#options;
    const known = view.records.secretKey.get(CURRENT_KEY);
    if (known?.value.rotation === undefined || !view.connected) return;
    const holders = keyHolders(view).map(({ id }) => id);
    if (holders.sort()[0] !== machineId) return;
    const { value: record, modRevision } = known;
    const { rotation, ...finished } = record;
    const step = this.#stepOf(record);
    if (step.type === "create") {
      const next = await ring.createNext();
      await this.#write({ ...record, rotation: { ...rotation!, next } }, modRevision);
    } else if (step.type === "switch") {
      await this.#write(step.record, modRevision);
    } else if (step.type === "reencrypt") {
      const { signal } = this.#closing;
      const { retired = [] } = record;
      const result = await reencrypt({ store, keys, sealer: ring, retired, signal });
      // Only a pass that finds nothing shows that no write with the old key has overtaken it.
      if (result.found > 0) return this.#loop.wake();
      const unreadable = result.unreadable.slice(0, UNREADABLE_MAX);
      await this.#write({ ...finished, unreadable }, modRevision);
      log.info({ key: record.id, unreadable }, "rotated the cluster key");
    }
  }

  async #write(record: Records["secretKey"], modRevision: number): Promise<void> {
    const { store, keys, view } = this.#options;
    const { signal } = this.#closing;
    const key = keys.of("secretKey", CURRENT_KEY);
    const success = [putOp(key, encodeRecord("secretKey", record))];
    const compare = [unchanged(key, modRevision)];
    await view.reaches((await store.txn({ compare, success }, { signal })).revision, signal);
  }
}
