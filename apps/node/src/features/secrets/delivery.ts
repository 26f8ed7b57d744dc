import type { KeyValue } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { encodeRecord } from "../../state/records.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import { successorsOn } from "../../state/rollouts/successors.js";
import { servedBy } from "../../state/runs/launch.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { putOp } from "../../state/writes/registry.js";
import type { KeyRing } from "./key-ring.js";
import { type AskManager, askKeyHolders, type ValueRequest } from "./managers.js";
import { valueIdsOf } from "./usage.js";
import type { Vault } from "./vault.js";

/** The parts of the daemon that {@link Delivery} uses. */
export interface DeliveryOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly planner: ClusterPlanner;
  readonly models: UnitModels;
  readonly machineId: string;
  readonly ring: KeyRing;
  readonly vault: Vault;
  readonly ask: AskManager;
  /** The machine's current lease. */
  readonly lease: () => bigint | undefined;
  readonly consumers: readonly ValueConsumer[];
}

/** Returns the IDs of the values that a machine needs for something other than a unit. */
export type ValueConsumer = (machine: string) => readonly string[];

const STORE_MS = 5_000;

/** Brings values from the managers to the machines whose units need them. */
export class Delivery {
  readonly #options: DeliveryOptions;

  constructor(options: DeliveryOptions) {
    this.#options = options;
  }

  /** The values that a machine's units, successors and consumers need. */
  neededOn(machine: string): Set<string> {
    const { view, planner, models, consumers } = this.#options;
    const units = [...planner.globalUnits(machine), ...view.scheduledOn(machine)];
    const needed = new Set(consumers.flatMap((consumer) => consumer(machine)));
    for (const unit of units) {
      const file = fileOn(view, unit, machine);
      if (file === undefined || view.desired.get(unit)?.value.state === "inactive") continue;
      // A socket with Accept=yes runs instances of a template, which are never scheduled.
      const model = unit.endsWith(".socket") ? models.get(unit, file).model : undefined;
      const template = view.units.get((model && servedBy(model)) ?? "")?.value;
      for (const { content } of template === undefined ? [file] : [file, template]) {
        for (const id of valueIdsOf(content)) needed.add(id);
      }
    }
    for (const { record } of successorsOn(view, machine)) {
      if (record.phase === "switching") continue;
      for (const id of valueIdsOf(record.next?.file.content ?? "")) needed.add(id);
    }
    return needed;
  }

  /** Runs on a manager. Returns the value wrapped for the machine, if a unit there needs it. */
  async serve({ machine, id }: ValueRequest): Promise<string> {
    const { view, ring, vault } = this.#options;
    ring.requireManager();
    const recipient = view.records.secretRecipient.get(machine)?.value;
    if (recipient === undefined || !this.neededOn(machine).has(id)) {
      throw new NodeError("not-allowed", `no unit on machine ${machine} uses ${id}`);
    }
    return ring.transport.wrap(recipient.publicKey, id, await vault.read(id));
  }

  /** Gets a value for a unit on this machine. */
  async fetch(id: string, signal: AbortSignal): Promise<Uint8Array> {
    const { view, ring, vault, ask, machineId } = this.#options;
    if (ring.isManager) return await vault.read(id, limited(signal, STORE_MS));
    await this.#publishKey(signal);
    const request = { machine: machineId, revision: view.revision, id };
    return await askKeyHolders(view, ring.transport, id, (manager) =>
      ask(manager, "values", request, signal),
    );
  }

  async #publishKey(signal: AbortSignal): Promise<void> {
    const { store, keys, view, ring, machineId } = this.#options;
    const { publicKey } = ring.transport;
    if (view.records.secretRecipient.get(machineId)?.value.publicKey === publicKey) return;
    const lease = this.#options.lease();
    if (lease === undefined) {
      const message =
        "a worker keeps no secret on disk, and this one has no contact with the store";
      throw new NodeError("store-unavailable", message);
    }
    const record = encodeRecord("secretRecipient", { publicKey });
    const success = [putOp(keys.of("secretRecipient", machineId), record, lease)];
    const limit = limited(signal, STORE_MS);
    const { revision } = await store.txn({ compare: [], success }, { signal: limit });
    await view.reaches(revision, limit);
  }
}
