import { setMaxListeners } from "node:events";
import { messageOf, sleep } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { LocalSupervisor } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import { attachmentOf } from "@flotilla/units/internal";
import type { Logger } from "pino";
import { withLimit } from "../../limited.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { ReplacementCause } from "../../state/kinds/replacements.js";
import { encodeRecord, type Records } from "../../state/records.js";
import { surgeObstacle } from "../../state/rollouts/surge.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { UnitFiles } from "../host/unit-files.js";
import { unitStatus } from "../host/unit-status.js";
import type { MachinePresence } from "../presence/machine-presence.js";
import { serverOf } from "../traffic/unit-server.js";

/** The dependencies of {@link Switches}. */
export interface SwitchesOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly presence: Pick<MachinePresence, "validMs">;
  readonly supervisor: LocalSupervisor;
  readonly files: UnitFiles;
  readonly machineId: string;
  /** Tells whether a unit is healthy or has no health check. */
  readonly isHealthy: (name: string) => boolean;
  readonly log: Logger;
}

/** A stop after which the unit runs again. */
export interface PlannedStop {
  readonly cause: ReplacementCause;
  /** An extra instance may serve meanwhile, if the unit's service is `start-first`. */
  readonly mayStartFirst: boolean;
}

/** How long a stop waits for an unreachable store, in milliseconds. */
const WRITE_MS = 5_000;
/** How long a stop waits for an extra instance. A shutdown has only 150 s for everything. */
const EXTRA_MS = { shutdown: 45_000, other: 120_000 };
const POLL_MS = 20;

/** Takes the replacements of this machine's units to their last phase. See state/rollouts/replacements.ts. */
export class Switches implements Disposable {
  readonly #options: SwitchesOptions;
  readonly #closing = new AbortController();

  constructor(options: SwitchesOptions) {
    this.#options = options;
    // A shutdown stops all units at once.
    setMaxListeners(0, this.#closing.signal);
  }

  /**
   * Tells the cluster that a unit is about to be replaced, and waits for its extra instance if it gets
   * one. It never rejects: without the cluster, the unit stops unannounced.
   */
  async begin(unit: string, stop: PlannedStop): Promise<void> {
    const { store, keys, view, machineId, log } = this.#options;
    const record = this.#hasLeader() ? this.#recordOf(unit, stop) : undefined;
    if (record === undefined) return;

    const name = `${unit}/${machineId}`;
    try {
      await withLimit(this.#closing.signal, WRITE_MS, async (signal) => {
        const reach = await this.#reachOf(unit);
        const value = encodeRecord("replacement", { ...record, ...reach, ...this.#moveOf(name) });
        const { revision } = await store.put(keys.of("replacement", name), value, { signal });
        await view.reaches(revision, signal);
      });
      await this.#awaitExtra(name, stop);
    } catch (error) {
      log.warn({ unit, reason: messageOf(error) }, "cannot announce a replacement");
    }
  }

  /** Ends all waits. */
  [Symbol.dispose](): void {
    this.#closing.abort();
  }

  async #awaitExtra(name: string, { cause }: PlannedStop): Promise<void> {
    const { view } = this.#options;
    const limitMs = cause === "shutdown" ? EXTRA_MS.shutdown : EXTRA_MS.other;
    await withLimit(this.#closing.signal, limitMs, async (signal) => {
      while (view.records.replacement.get(name)?.value.awaitsExtra) {
        if (signal.aborted || !this.#hasLeader()) return;
        await sleep(POLL_MS, signal);
      }
    });
  }

  /** Only a leader ends a replacement. An election is over soon. */
  #hasLeader(): boolean {
    const { view, presence } = this.#options;
    if (presence.validMs <= 0) return false;
    if (view.engine === undefined) return true;
    return view.machines.has(view.engine.value);
  }

  /** Returns undefined for a unit that serves no client now. */
  #recordOf(unit: string, stop: PlannedStop): Records["replacement"] | undefined {
    const { supervisor, files, isHealthy } = this.#options;
    const { active, startedAt } = unitStatus(supervisor, unit) ?? {};
    if (active !== "active" || startedAt === undefined || !isHealthy(unit)) return undefined;

    const { model, oneOff, health } = files.loaded(unit) ?? {};
    if (model === undefined || oneOff !== undefined) return undefined;
    if (health === undefined && !this.#mayHaveClients(model)) return undefined;

    const extraOf = stop.mayStartFirst ? this.#templateOfExtra(model) : undefined;
    return {
      cause: stop.cause,
      phase: "switching",
      startedAt,
      ...(model.fleet.global && { global: true }),
      ...(extraOf !== undefined && { extraOf, awaitsExtra: true }),
    };
  }

  /** Keeps the next machine of a move, which the scheduler reads once the old run has stopped. */
  #moveOf(name: string): Pick<Records["replacement"], "next"> {
    const { view, machineId } = this.#options;
    const { phase, next } = view.records.replacement.get(name)?.value ?? {};
    const isAsked = phase === "preparing" || phase === "ready";
    return isAsked && next !== undefined && next.machine !== machineId ? { next } : {};
  }

  /** Describes how clients reach a unit, because its attachment is deleted when it stops. */
  async #reachOf(
    unit: string,
  ): Promise<Pick<Records["replacement"], "ports" | "networks" | "pod">> {
    const { files } = this.#options;
    const pod = files.loaded(unit)?.model?.container?.pod?.unit;
    const attachment = attachmentOf(files.loaded(pod ?? unit)?.model);
    const networks = attachment?.networks.map(({ name, aliases }) => ({
      name,
      aliases: [...aliases],
    }));
    const { ports } = await serverOf(unit, this.#options);
    return {
      ...(ports.length > 0 && { ports: [...ports] }),
      ...(networks !== undefined && { networks }),
      ...(pod !== undefined && { pod }),
    };
  }

  #mayHaveClients({ name, container, pod, flotilla }: UnitModel): boolean {
    if (container || pod || flotilla.ingress || flotilla.service) return true;
    return this.#options.view.rollouts.get(name.template ?? "")?.value.strategy.surge === true;
  }

  /** Only the leader knows which services are `start-first`, so it is asked for all that could be. */
  #templateOfExtra(model: UnitModel): string | undefined {
    const pod = model.container?.pod?.unit;
    const whole = pod === undefined ? model : this.#options.files.loaded(pod)?.model;
    return surgeObstacle({ model: whole }) === undefined ? whole?.name.template : undefined;
  }
}
