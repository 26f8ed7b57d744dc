/** A machine that has container networking on. */
export interface NetworkMachine {
  /** The machine's ID. */
  readonly machine: string;
  /** Its name. Absent if it is down and was never a member. */
  readonly name?: string;
  /** Absent until the leader has leased one. */
  readonly subnet?: string;
  /** Its address outside all tunnels, at which clients reach its published ports. */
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
    /** Its place in the network's own subnet, if that has one. */
    readonly own?: {
      readonly address: string;
      readonly subnet: string;
      readonly gateway: string;
      readonly driver?: "macvlan" | "ipvlan";
    };
  }[];
  readonly ports: readonly NetworkPorts[];
  /** The ports that are open on the host's IPv6 addresses. */
  readonly ipv6Ports?: readonly NetworkPorts[];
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

/** The addresses of a network that has a subnet of its own. */
export interface NetworkSubnet {
  readonly subnet: string;
  /** The first address of `ipRange`, or else of the subnet, by default. */
  readonly gateway?: string;
  /** The part of the subnet for containers without a fixed address. All of it by default. */
  readonly ipRange?: string;
  /** Addresses that no container gets. */
  readonly reserved?: readonly string[];
  /** Present if the containers are directly on the network of their machine's interface `parent`. */
  readonly driver?: "macvlan" | "ipvlan";
  readonly parent?: string;
  /** The driver's mode, as in ip-link(8). */
  readonly mode?: string;
}

/** The settings of a network that keep something closed. */
export interface NetworkRestrictions {
  /** Its containers cannot reach the outside, and publish no ports. */
  readonly internal?: boolean;
  /** It has `enable_ipv6`, so published ports stay closed over IPv6. */
  readonly ipv6?: boolean;
  /** Its containers cannot reach each other. */
  readonly isolated?: boolean;
  /** Its containers cannot connect to other hosts, but can publish ports. */
  readonly noOutbound?: boolean;
  /** The address of the published ports that name none. */
  readonly hostIp?: string;
}

/** A network that a unit joins, or that was created with a subnet. */
export interface NamedNetwork {
  readonly name: string;
  /** Absent if its containers have only addresses of the cluster's range. */
  readonly pool?: NetworkSubnet;
  /** Those that the project which owns the network has given it. Absent if there are none. */
  readonly restrictions?: NetworkRestrictions;
  /** No unit joins it. It is listed for the restrictions that its project has declared. */
  readonly down?: boolean;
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
  readonly networks?: readonly NamedNetwork[];
}

/** The name and addresses by which others know a container that has come from another engine. */
export interface KeptIdentity {
  /** It applies unless the service has a `container_name`. */
  readonly name?: string;
  /** IPv4 addresses, by network. Each applies if it is free in that network's subnet, and none is fixed. */
  readonly addresses: Readonly<Record<string, string>>;
}

/** Routes for container networks. */
export interface NetworkRoutes {
  /** Returns the tunnel, the machines' subnets, the containers' addresses and ports, and the service addresses. */
  "GET /flotilla/v1/network": { role: "read"; gives: NetworkInfo };
  /** Creates a network with a subnet. Units that join it afterwards get their addresses from that. */
  "PUT /flotilla/v1/networks/:name": { role: "deploy"; takes: NetworkSubnet; gives: null };
  /** Removes a network that was created with a subnet. Units that have joined it keep their addresses. */
  "DELETE /flotilla/v1/networks/:name": { role: "deploy"; gives: null };
  /** Sets the identity of a unit's container, before that starts. It outlasts the unit. */
  "PUT /flotilla/v1/kept-identities/:name": { role: "deploy"; takes: KeptIdentity; gives: null };
  /** Removes the identity of a unit's container, if it has one. */
  "DELETE /flotilla/v1/kept-identities/:name": { role: "deploy"; gives: null };
}
