import type { PeerAccess } from "../../../api/peers.js";

/** The route by which a watchdog asks for the backends that its proxy should have. */
export const BACKENDS_ROUTE = "GET /flotilla/v1/local/ingress/backends";

/** The response of {@link BACKENDS_ROUTE}. */
export interface CurrentBackends {
  /** The addresses by folder of `BackendFiles`. Absent while the machine still has its lease. */
  readonly folders?: Readonly<Record<string, readonly string[]>>;
  /** By the folder of each protected route: those of the routes that also match its requests. */
  readonly widerRoutes?: Readonly<Record<string, readonly string[]>>;
}

/** All that a watchdog needs to work without its daemon. It has the machine's credentials. */
export interface WatchdogSettings {
  readonly machineId: string;
  readonly caddyPid: number;
  /** The unix socket of this machine's API. */
  readonly apiSocket: string;
  /** The other managers. */
  readonly managers: readonly PeerAccess[];
}
