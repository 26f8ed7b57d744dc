import type { ClusterInfo, Health } from "@flotilla/client";
import { HANDOVER_SECONDS } from "../agent/presence/handover.js";
import { machineCapacity } from "../agent/presence/machine-capacity.js";
import { moveUnitsAway } from "../agent/presence/move-away.js";
import { type Closer, closeAll } from "../closers.js";
import { type ApiTls, readApiTls } from "../config/api-access.js";
import type { Config } from "../config/options.js";
import { fixedChanges } from "../config/reload.js";
import type { Feature, FeatureContext, RunningParts } from "../features/feature.js";
import { untilDataIsTooNew } from "../state/data-version.js";
import type { ClusterView } from "../state/view/cluster-view.js";

/** Timeout for writing a reloaded configuration to the store, in milliseconds. */
const RELOAD_MS = 5_000;

/** A running node. */
export interface FlotillaNode {
  readonly machineId: string;
  readonly apiUrl: string;
  readonly socket: string;
  readonly dns: string | undefined;
  /** Rejects when the node cannot continue; the process should exit. */
  readonly failed: Promise<never>;
  /**
   * Applies the settings that can change at run time, including the log level, and logs the others.
   * Listeners stay open.
   */
  reload(config: Config): Promise<void>;
  /** Logs the node's current state, regardless of the log level. */
  report(): void;
  /** Stops the units, leaves the cluster, and closes all components in reverse order. */
  drain(): Promise<void>;
  /**
   * Closes everything and leaves the units running, for a flotillad that is started within a minute
   * on the same data directory; after that they are stopped here, and start elsewhere.
   */
  handOver(): Promise<void>;
}

/** The parts of a started node that its features do not get. */
export interface NodeParts {
  readonly version: string;
  readonly dns: { readonly address: string } | undefined;
  /** The current TLS files, shared with the client that calls other nodes. */
  readonly certificate: { tls: ApiTls | undefined };
  readonly features: readonly Feature[];
  readonly health: () => Health;
  readonly storeAnswers: () => Promise<boolean>;
  /** Stops saving the view, and stops an attempt to join that is still in progress. */
  readonly beforeEnd: () => Promise<void>;
  /** Rejects if a node that started without a quorum cannot join. */
  readonly joined: Promise<void>;
  /** The steps that stop the units and leave the cluster. One of `closers` runs them, in reverse. */
  readonly leaveSteps: Closer[];
  readonly closers: Closer[];
}

/** Reloads, reports on and stops an assembled node. */
export class RunningNode implements FlotillaNode {
  readonly machineId: string;
  readonly apiUrl: string;
  readonly socket: string;
  readonly dns: string | undefined;
  readonly failed: Promise<never>;
  readonly #context: FeatureContext;
  readonly #running: RunningParts;
  readonly #parts: NodeParts;

  constructor(context: FeatureContext, running: RunningParts, parts: NodeParts) {
    this.#context = context;
    this.#running = running;
    this.#parts = parts;
    this.machineId = context.machineId;
    this.apiUrl = running.api.url;
    this.socket = context.directory.socket;
    this.dns = parts.dns?.address;

    const joinFailed = new Promise<never>((_resolve, reject) => parts.joined.catch(reject));
    this.failed = Promise.race([
      context.member.failed,
      running.presence.failed,
      joinFailed,
      untilDataIsTooNew(context.view),
    ]);
  }

  /** The cluster's records as this node has them. */
  get view(): ClusterView {
    return this.#context.view;
  }

  /** Whether the store answers this machine's heartbeats. */
  get isHealthy(): boolean {
    return this.#parts.health().status === "ok";
  }

  /** The cluster as this node sees it. */
  cluster(): ClusterInfo {
    const { config, keys, machineId, member, view } = this.#context;
    const { dns } = this.#parts;
    const leader = view.engine?.value;
    return {
      version: this.#parts.version,
      clusterId: config["cluster-id"],
      machine: machineId,
      name: config.name,
      store: member.describe(),
      keyPrefixes: [keys.prefix, keys.privatePrefix],
      ...(leader === undefined ? {} : { engine: leader }),
      ...(dns === undefined ? {} : { dns: dns.address }),
      domain: config.domain,
    };
  }

  async reload(next: Config): Promise<void> {
    const { config, log } = this.#context;
    const { api, presence } = this.#running;
    const { certificate } = this.#parts;
    // Set the level first, so that it applies to the rest of the reload.
    log.level = next["log-level"];
    log.info("reloading configuration");
    const fixed = fixedChanges(config, next);
    if (fixed.length > 0)
      log.warn({ options: fixed }, "these settings take effect after a restart");
    certificate.tls = readApiTls(next) ?? certificate.tls;
    api.renew(certificate.tls);
    const { metadata, capacity } = next;
    await presence.update(
      { metadata, capacity: machineCapacity(capacity) },
      AbortSignal.timeout(RELOAD_MS),
    );
  }

  report(): void {
    const { log } = this.#context;
    const { units } = this.#running;
    const { health } = this.#parts;
    const listed = units.supervisor
      .list()
      .map(({ name, active, sub }) => `${name} ${active} (${sub})`);
    const { engine: leader, store: members } = this.cluster();
    const always = log.child({}, { level: "info" });
    always.info({ health: health(), engine: leader, store: members, units: listed }, "state");
  }

  async drain(): Promise<void> {
    const { view, machineId, log } = this.#context;
    const { presence, units } = this.#running;
    const { features, storeAnswers, closers } = this.#parts;
    await this.#parts.beforeEnd();
    await moveUnitsAway({ presence, view, machineId, storeAnswers, supervisor: units.supervisor });
    await Promise.allSettled(features.map((feature) => feature.beforeShutdown?.()));
    await closeAll(closers, log, storeAnswers);
  }

  async handOver(): Promise<void> {
    const { log } = this.#context;
    const { api, units, engine } = this.#running;
    const { features, storeAnswers, leaveSteps, closers } = this.#parts;
    await api.finishChanges();
    await this.#parts.beforeEnd();
    await engine?.resign().catch(() => undefined);
    await Promise.all(features.map((feature) => feature.beforeHandOver?.(HANDOVER_SECONDS)));
    await units.handOver();
    leaveSteps.length = 0;
    await closeAll(closers, log, storeAnswers);
  }
}
