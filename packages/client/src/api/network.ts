/** A machine that has container networking on. */
export interface NetworkMachine {
  /** The machine's ID. */
  readonly machine: string;
  /** Its name. Absent if it is down and was never a member. */
  readonly name?: string;
  /** Absent until the leader has leased one. */
  readonly subnet?: string;
  /** Its address outside the tunnel. */
  readonly endpoint: string;
  /** `unreachable`: it is up, but does not answer the machine that was asked through the tunnel. */
  readonly state: "up" | "down" | "unreachable";
  /** Its WireGuard implementation. Absent if it has none. */
  readonly wireguard?: "kernel" | "wireguard-go";
}

/** Consecutive host ports that lead to consecutive ports of a container. */
export interface NetworkPorts {
  /** Absent for all of the host's addresses. */
  readonly ip?: string;
  /** The first port on the host. */
  readonly host: number;
  /** The first port in the container. */
  readonly container: number;
  readonly count: number;
  readonly protocol: "tcp" | "udp";
}

/** A running container's place on the network. */
export interface NetworkAttachment {
  readonly unit: string;
  /** The machine's ID. */
  readonly machine: string;
  readonly address: string;
  readonly networks: readonly {
    readonly name: string;
    readonly aliases: readonly string[];
    readonly internal: boolean;
  }[];
  readonly ports: readonly NetworkPorts[];
  /** It is active, passes its health checks and is not about to stop. */
  readonly healthy: boolean;
}

/** An alias on a network, and its virtual address. */
export interface NetworkService {
  readonly network: string;
  readonly name: string;
  readonly address: string;
  /** The addresses of the containers that get new connections. */
  readonly backends: readonly string[];
}

/** The state of the cluster's container network. */
export interface NetworkInfo {
  /** Contains all subnets and service addresses. Absent until a unit has needed a network. */
  readonly range?: string;
  /** The tunnel between machines, or the one that will be used if there is no range yet. */
  readonly backend: "vxlan" | "wireguard";
  /** Traffic between machines is encrypted. */
  readonly encrypted: boolean;
  readonly machines: readonly NetworkMachine[];
  readonly attachments: readonly NetworkAttachment[];
  readonly services: readonly NetworkService[];
}

/** Routes for container networks. */
export interface NetworkRoutes {
  /** Returns the tunnel, the machines' subnets, the containers' addresses and ports, and the service addresses. */
  "GET /flotilla/v1/network": { role: "read"; gives: NetworkInfo };
}
