import type { ClusterInfo, Health } from "@flotilla/client";
import type { Logger } from "pino";
import { machineCapacity } from "../agent/machine-capacity.js";
import type { MachinePresence } from "../agent/machine-presence.js";
import { HANDOVER_SECONDS, type MachineUnits } from "../agent/machine-units.js";
import { moveUnitsAway } from "../agent/move-away.js";
import type { ApiServer } from "../api/api-server.js";
import { type Closer, closeAll } from "../closers.js";
import { type ApiTls, readApiTls } from "../config/api-access.js";
import type { Config } from "../config/options.js";
import { fixedChanges } from "../config/reload.js";
import type { Engine } from "../engine/engine.js";
import type { Feature } from "../features/feature.js";
import type { ClusterView } from "../state/cluster-view.js";
import type { NodeStore } from "../store/node-store.js";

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

/** The components of a started node. */
export interface NodeParts {
  readonly config: Config;
  readonly log: Logger;
  readonly machineId: string;
  readonly socket: string;
  readonly version: string;
  readonly member: NodeStore;
  readonly view: ClusterView;
  readonly dns: { readonly address: string } | undefined;
  /** The current TLS files, shared with the client that calls other nodes. */
  readonly access: { tls: ApiTls | undefined };
  readonly api: ApiServer;
  readonly presence: MachinePresence;
  readonly units: MachineUnits;
  readonly features: readonly Feature[];
  readonly engine: Engine | undefined;
  readonly health: () => Health;
  readonly storeAnswers: () => Promise<boolean>;
  /** Stops saving the view, and stops an attempt to join that is still in progress. */
  readonly beforeEnd: () => Promise<void>;
  /** Rejects if a node that started without a quorum cannot join. */
  readonly joinFailed: Promise<never>;
  /**
   * Closers of the components that take part in the cluster, in opening order. `closers` also runs
   * them.
   */
  readonly joined: Closer[];
  readonly closers: Closer[];
}

/** Reloads, reports on and stops an assembled node. */
export class RunningNode implements FlotillaNode {
  readonly machineId: string;
  readonly apiUrl: string;
  readonly socket: string;
  readonly dns: string | undefined;
  readonly failed: Promise<never>;
  readonly #parts: NodeParts;

  constructor(parts: NodeParts) {
    const { machineId, api, socket, dns, member, presence } = parts;
    this.machineId = machineId;
    this.apiUrl = api.url;
    this.socket = socket;
    this.dns = dns?.address;
    this.failed = Promise.race([member.failed, presence.failed, parts.joinFailed]);
    this.#parts = parts;
  }

  /** The cluster's records as this node has them. */
  get view(): ClusterView {
    return this.#parts.view;
  }

  /** Whether the store answers this machine's heartbeats. */
  get isHealthy(): boolean {
    return this.#parts.health().status === "ok";
  }

  /** The cluster as this node sees it. */
  cluster(): ClusterInfo {
    const { config, machineId, member, view, dns } = this.#parts;
    const leader = view.engine?.value;
    return {
      version: this.#parts.version,
      clusterId: config["cluster-id"],
      machine: machineId,
      name: config.name,
      store: member.describe(),
      ...(leader === undefined ? {} : { engine: leader }),
      ...(dns === undefined ? {} : { dns: dns.address }),
      domain: config.domain,
    };
  }

  async reload(next: Config): Promise<void> {
    const { config, log, access, api, presence } = this.#parts;
    // Set the level first, so that it applies to the rest of the reload.
    log.level = next["log-level"];
    log.info("reloading configuration");
    const fixed = fixedChanges(config, next);
    if (fixed.length > 0)
      log.warn({ options: fixed }, "these settings take effect after a restart");
    access.tls = readApiTls(next) ?? access.tls;
    api.renew(access.tls);
    const { metadata, capacity } = next;
    await presence.update(
      { metadata, capacity: machineCapacity(capacity) },
      AbortSignal.timeout(RELOAD_MS),
    );
  }

  report(): void {
    const { log, units, health } = this.#parts;
    const listed = units.supervisor
      .list()
      .map(({ name, active, sub }) => `${name} ${active} (${sub})`);
    const { engine: leader, store: members } = this.cluster();
    const always = log.child({}, { level: "info" });
    always.info({ health: health(), engine: leader, store: members, units: listed }, "state");
  }

  async drain(): Promise<void> {
    const { log, units, features, storeAnswers, closers } = this.#parts;
    await this.#parts.beforeEnd();
    await moveUnitsAway({ ...this.#parts, supervisor: units.supervisor });
    await Promise.allSettled(features.map((feature) => feature.beforeShutdown?.()));
    await closeAll(closers, log, storeAnswers);
  }

  async handOver(): Promise<void> {
    const { log, api, units, features, engine, storeAnswers, joined, closers } = this.#parts;
    await api.finishChanges();
    await this.#parts.beforeEnd();
    await engine?.resign().catch(() => undefined);
    await Promise.all(features.map((feature) => feature.beforeHandOver?.(HANDOVER_SECONDS)));
    await units.handOver();
    joined.length = 0;
    await closeAll(closers, log, storeAnswers);
  }
}
