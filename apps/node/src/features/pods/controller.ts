import type { Compare, KeyValue, RequestOp } from "@flotilla/kv";
import { podNameOf } from "@flotilla/units/internal";
import type { Logger } from "pino";
import { Attempts } from "../../engine/attempts.js";
import { commit } from "../../engine/commit.js";
import type { Controller } from "../../engine/engine.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import { podOf } from "../../state/units/pods.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { TrackedNames } from "../../state/view/tracked-names.js";
import { unreadableOfUnit } from "../../state/view/unreadable.js";
import { destroyOps, putOp, unchanged } from "../../state/writes/registry.js";
import { containerChanges } from "./container-records.js";
import { confirmations } from "./container-state.js";
import { containerOps } from "./member-writes.js";

/** The parts of the daemon that {@link PodController} uses. */
export interface PodControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly log: Logger;
}

/**
 * Completes the pods that were written without their containers: by a manager of release 0.7.0, by two
 * writers at once, or in a transaction that the containers did not fit into.
 */
export class PodController implements Controller {
  readonly #options: PodControllerOptions;
  readonly #pods: TrackedNames;
  readonly #containers: TrackedNames;
  readonly #attempts: Attempts;

  constructor(options: PodControllerOptions) {
    const { view, log } = options;
    this.#options = options;
    this.#attempts = new Attempts("reconcile the pod", log);
    const isPod = (name: string): boolean => podNameOf(name) !== undefined && view.units.has(name);
    this.#pods = new TrackedNames(view, "units", isPod);
    this.#containers = new TrackedNames(view, "units", (name) => this.#podOf(name) !== undefined);
  }

  run(leadership: number): Promise<number | undefined> {
    // Removals come first: another pod may be waiting for the name.
    const removed = new Set([...this.#containers.current()].filter((one) => this.#isRemoved(one)));
    return this.#attempts.each([...removed, ...this.#pods.current()], (name) =>
      removed.has(name) ? this.#remove(name, leadership) : this.#update(name, leadership),
    );
  }

  #podOf(name: string): string | undefined {
    return podOf(this.#options.view.units.get(name)?.value.content)?.unit;
  }

  /** A pod that this version cannot read keeps its containers. */
  #isRemoved(name: string): boolean {
    const { view, models } = this.#options;
    const pod = this.#podOf(name);
    if (pod === undefined || unreadableOfUnit(view, pod) !== undefined) return false;
    const file = view.units.get(pod)?.value;
    if (file === undefined) return true;
    const { model } = models.get(pod, file);
    return (
      model !== undefined && !model.pod?.containers.some((one) => one.model.name.name === name)
    );
  }

  async #remove(name: string, leadership: number): Promise<undefined> {
    const { keys } = this.#options;
    const pod = this.#podOf(name);
    if (pod === undefined || !this.#isRemoved(name)) return;
    await this.#write(leadership, [pod, name], destroyOps(keys, name));
  }

  async #update(pod: string, leadership: number): Promise<undefined> {
    const changes = containerChanges(pod, this.#options);
    if (changes.length === 0) return this.#confirm(pod, leadership);
    const success = changes.flatMap((change) => containerOps(change, this.#options));
    await this.#write(leadership, [pod, ...changes.map(({ name }) => name)], success);
  }

  async #confirm(pod: string, leadership: number): Promise<undefined> {
    const { keys } = this.#options;
    const records = confirmations(pod, this.#options);
    if (records.length === 0) return;
    const success = records.map(([name, record]) =>
      putOp(keys.desired(name), encodeRecord("desired", record)),
    );
    await this.#write(leadership, [pod, ...records.map(([name]) => name)], success);
  }

  /** Writes only if this engine leads and none of these units has changed. */
  async #write(leadership: number, units: readonly string[], success: RequestOp[]): Promise<void> {
    const { keys, view, log } = this.#options;
    const compare = units.flatMap((name): Compare[] => [
      unchanged(keys.unit(name), view.units.get(name)?.modRevision ?? 0),
      unchanged(keys.desired(name), view.desired.get(name)?.modRevision ?? 0),
    ]);
    const { succeeded } = await commit(this.#options, leadership, { compare, success });
    const [pod, ...containers] = units;
    if (succeeded) log.info({ pod, containers }, "updated the containers of a pod");
  }
}
