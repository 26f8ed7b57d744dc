/** The health of a node. */
export interface Health {
  readonly status: "ok" | "degraded" | "failed";
  readonly machine: string;
  /** Whether a linearizable read of the store succeeded recently. */
  readonly store: boolean;
  readonly reason?: string;
}

/** The cluster's identity, the responding machine and the current leaders. */
export interface ClusterInfo {
  readonly version: string;
  readonly clusterId: string;
  /** The ID of the responding machine. */
  readonly machine: string;
  readonly name: string;
  readonly store: {
    readonly kind: "embedded" | "external";
    /** The store's client URLs, as `http://host:port`. */
    readonly endpoints: readonly string[];
    /** The machine's own certificate files for the store. Present only on the unix socket, with TLS. */
    readonly tlsFiles?: {
      readonly caFile: string;
      readonly certFile: string;
      readonly keyFile: string;
    };
    /**
     * The name of the store's leader. Absent if this member knows of none, or if the store is
     * external.
     */
    readonly leader?: string;
    readonly members: readonly {
      readonly name: string;
      readonly clientUrls: readonly string[];
      /** Present if the member has no vote. */
      readonly learner?: boolean;
    }[];
  };
  /** The key prefixes of the cluster's own records in the store. */
  readonly keyPrefixes?: readonly string[];
  /** The machine ID of the engine leader. */
  readonly engine?: string;
  /** The `host:port` of this node's DNS server, if it is enabled. */
  readonly dns?: string;
  readonly domain: string;
}

/** A service in service discovery, with its endpoints. */
export interface ServiceInfo {
  readonly service: string;
  readonly endpoints: readonly {
    readonly id: string;
    readonly host: string;
    readonly port: number;
    /** The settings that this endpoint publishes. */
    readonly config?: Readonly<Record<string, string>>;
  }[];
}
