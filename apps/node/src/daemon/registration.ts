import { hostname } from "node:os";
import { sleep } from "@flotilla/internal";
import { publishMachineName } from "../agent/discovery/machine-name.js";
import type { MachinePresence } from "../agent/presence/machine-presence.js";
import { newPeerKey, PeerKey } from "../api/auth/peer-key.js";
import { backgroundTask } from "../background-task.js";
import type { Closer } from "../closers.js";
import { NodeError } from "../errors.js";
import type { Feature, RunningParts } from "../features/feature.js";
import { refuseNewerCluster } from "../state/data-version.js";
import { claimCluster, firstValue } from "../state/membership/claim-cluster.js";
import type { MachineRecord } from "../state/records.js";
import { startsOffline } from "./offline-start.js";
import type { Core, NodeOptions } from "./open-core.js";
import { markRecovery } from "./recovery-mark.js";
import { startRollCall } from "./roll-call.js";

const RETRY_MS = 1_000;
/** The refusals of a release that is too old for the cluster's data, or too new for its machines. */
const OF_RELEASE: readonly NodeError["code"][] = ["data-too-new", "update-conflict"];

/** The parts of the daemon that take part in the registration. */
interface Joining {
  readonly presence: MachinePresence;
  readonly features: readonly Feature[];
}

/**
 * Registers this machine in the cluster. Normally the daemon's start waits for that. If the store stays
 * silent, the daemon starts offline from its saved view, and the registration completes in the background.
 */
export class Registration {
  readonly #core: Core;
  readonly #options: NodeOptions;
  readonly #closers: Closer[];
  readonly #cancel = new AbortController();
  readonly #signal: AbortSignal;
  /** Resolves when the store first answers, and belongs to the expected cluster. */
  readonly #contacted: Promise<unknown>;
  /** Resolves once the machine has its lease, and the view has the store's records. */
  readonly #registered: Promise<void>;

  /** Begins to register. */
  constructor(
    core: Core,
    options: NodeOptions,
    { presence, features }: Joining,
    closers: Closer[],
  ) {
    this.#core = core;
    this.#options = options;
    this.#closers = closers;
    this.#signal = AbortSignal.any([core.signal, this.#cancel.signal]);
    closers.push({ what: "join", close: async () => this.cancel() });

    this.#contacted = this.#contactStore();
    this.#registered = this.#contacted.then(() => this.#register(presence, features));
    // `waitForStore` or `completeLate` reports the failure.
    this.#registered.catch(() => undefined);
  }

  /** Waits until the machine is registered, or until `--offline-start` has passed without an answer. */
  async waitForStore(record: MachineRecord): Promise<{ isOffline: boolean }> {
    const { context, authenticator, isWorker } = this.#core;
    const { config, directory, view, keys, log } = context;
    const isOffline = await startsOffline({
      contact: this.#contacted,
      waitMs: this.#options.clusterIsRunning ? 0 : config["offline-start"] * 1_000,
      dataDirectory: directory.path,
      view,
      keys,
      record,
      log,
    });

    if (!isOffline) {
      await this.#registered;
    } else if (!isWorker) {
      // Until the store answers, the machine signs only its requests to itself.
      authenticator.peerKey ??= new PeerKey(newPeerKey());
    }
    return { isOffline };
  }

  /** Publishes the machine's name, and asks the other machines whether they are up. */
  async announce(running: RunningParts): Promise<void> {
    const { context } = this.#core;
    const { config, machineId } = context;
    const { endpoints } = running.units;
    await publishMachineName({ endpoints, config, machineId, port: running.api.address.port });

    const stopRollCall = startRollCall(context, running);
    this.#closers.push({ what: "roll call", close: stopRollCall });
  }

  /** Notes that the node is up, and ends the previous daemon's handover once the states are published. */
  complete({ api, units, presence }: RunningParts): void {
    const { config, directory, machineId, log } = this.#core.context;
    markRecovery(directory.path, config["force-new-cluster"]);
    void units.published().then(() => presence.forgetPredecessor());
    log.info({ machine: machineId, api: api.url, host: hostname() }, "node is up");
  }

  /** Announces and completes an offline start once the store answers. Rejects if the machine cannot join. */
  async completeLate(running: RunningParts): Promise<void> {
    const { log, signal } = this.#options;
    try {
      await this.#registered;
    } catch (error) {
      if (signal.aborted || this.#cancel.signal.aborted) return;
      // The cluster refuses this machine, for example as a copy of another.
      // If only its release does not fit, the units stay for the next one to adopt.
      if (!NodeError.is(error) || !OF_RELEASE.includes(error.code)) running.units.abandon();
      throw error;
    }

    while (!this.#signal.aborted) {
      const task = backgroundTask(log, "publish the machine's name");
      try {
        await this.announce(running);
        this.complete(running);
        task.succeeded();
        return;
      } catch (error) {
        task.failed(error);
        await sleep(RETRY_MS, this.#signal);
      }
    }
  }

  /** Stops a registration that is still in progress. */
  cancel(): void {
    this.#cancel.abort();
  }

  async #contactStore(): Promise<void> {
    const { config, adapted, store, keys } = this.#core.context;
    await adapted.prepare(this.#signal);
    await claimCluster(store, keys, config["cluster-id"], this.#retryOptions());
    await refuseNewerCluster(store, keys, this.#retryOptions());
  }

  async #register(presence: MachinePresence, features: readonly Feature[]): Promise<void> {
    const { context, authenticator, certificate, isWorker } = this.#core;
    const { directory, store, keys, view } = context;
    for (const feature of features) await feature.beforeRegister?.(certificate.tls, this.#signal);
    directory.keepCluster();
    if (!isWorker) {
      const peerKey = await firstValue(store, keys.peerKey, newPeerKey(), this.#retryOptions());
      authenticator.peerKey = new PeerKey(peerKey);
    }

    view.start();
    await presence.start(this.#signal);
    await view.reaches(1, this.#signal);
  }

  #retryOptions() {
    const { member, log } = this.#core.context;
    return { log, signal: this.#signal, whySilent: () => member.whySilent() };
  }
}
