/** How a node is. */
export interface Health {
  readonly status: "ok" | "degraded" | "failed";
  readonly machine: string;
  /** A linearizable read went through lately. */
  readonly store: boolean;
  readonly reason?: string;
}

/** Who answers, and who leads. */
export interface ClusterInfo {
  readonly version: string;
  readonly clusterId: string;
  /** The machine that answered. */
  readonly machine: string;
  readonly name: string;
  readonly store: {
    readonly kind: "embedded" | "external";
    /** `http://host:port` of the store's clients. */
    readonly endpoints: readonly string[];
    /** The machine's own certificate files for the store. Present only on the unix socket, with TLS. */
    readonly tlsFiles?: {
      readonly caFile: string;
      readonly certFile: string;
      readonly keyFile: string;
    };
    /** Name of the store's leader as this member knows it; absent where unknown or external. */
    readonly leader?: string;
    readonly members: readonly {
      readonly name: string;
      readonly clientUrls: readonly string[];
      /** Present if the member has no vote. */
      readonly learner?: boolean;
    }[];
  };
  /** Machine ID of the engine's leader. */
  readonly engine?: string;
  /** `host:port` of this node's DNS server, when on. */
  readonly dns?: string;
  readonly domain: string;
}

/** A service of discovery, and where it answers. */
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
