import type { PodMembership } from "../pod/types.js";
import type {
  HostMapping,
  PortMapping,
  PullPolicy,
  SecretUse,
  TmpfsMount,
} from "../quadlet/types.js";

/** A path of the host that is mounted in a container: Volume=, or Mount= of type bind. */
export interface ContainerBind {
  readonly source: string;
  readonly destination: string;
  readonly readOnly: boolean;
  /** The option `U`: each start gives the source and its content to the container's user. */
  readonly chown?: boolean;
  /** The option `rslave`: later mounts of the host below the source appear too. */
  readonly followsHost?: boolean;
  /** A device with a leading `-`, which is skipped if the machine lacks it. */
  readonly optional?: boolean;
}

/** A network that a container joins. */
export interface ContainerNetwork {
  readonly name: string;
  /** The services on this network that the container is an instance of, in lower case. */
  readonly aliases: readonly string[];
  /** The network gives the container no access to addresses outside the cluster. */
  readonly internal: boolean;
  /** The container's fixed address in the network's subnet. */
  readonly ip?: string;
  /** The MAC address of its interface, in lower case. */
  readonly mac?: string;
  /** Absent if the unit does not define the network's addresses. Another unit or an admin may. */
  readonly pool?: NetworkPool;
}

/** The addresses of a network that has a subnet of its own. */
export interface NetworkPool {
  readonly subnet: string;
  readonly gateway: string;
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

/** NetworkLink=: in this container only, `alias` resolves as `service` does. Both are in lower case. */
export interface ContainerLink {
  readonly service: string;
  readonly alias: string;
}

/** A named or anonymous volume: Volume= without a host path, or Mount= of type volume. */
export interface ContainerVolume {
  /** Absent for an anonymous volume, which belongs to the unit. */
  readonly name?: string;
  readonly destination: string;
  readonly readOnly: boolean;
  /** An empty volume is filled from the image first. False with `nocopy`. */
  readonly copy: boolean;
  /** The option `U`: each start gives the volume and its content to the container's user. */
  readonly chown?: boolean;
  /** A file or directory in the volume that is mounted in place of the whole. */
  readonly subpath?: string;
  /** The volume is a tmpfs with these mount options, which may be empty. */
  readonly tmpfs?: string;
}

/** Share= in [X-Compose]: a directory of a file server, which is mounted for this container alone. */
export interface ContainerShare {
  /** The volume's name, which identifies the share in listings and messages. */
  readonly name: string;
  readonly destination: string;
  /** The file system type, device and options for mount(2), as in Docker's `driver_opts`. */
  readonly type: string;
  readonly device: string;
  readonly options?: string;
  /** The credential whose value replaces `options`. The container does not receive it. */
  readonly credential?: string;
  readonly readOnly?: boolean;
  /** An empty share is filled from the image first. */
  readonly copy?: boolean;
  /** A directory of the share that is mounted in place of the whole. */
  readonly subpath?: string;
}

/** PostStart= or PreStop= in [X-Compose]: a command that runs in the container. */
export interface ContainerHook {
  readonly command: readonly string[];
  /** `USER` or `USER:GROUP`. Like the other fields, it defaults to that of the main process. */
  readonly user?: string;
  readonly workingDirectory?: string;
  readonly environment?: Readonly<Record<string, string>>;
  /** The credential with further variables, as a JSON object. The container does not receive it. */
  readonly credential?: string;
  /** The command has all capabilities. */
  readonly privileged?: boolean;
}

/** The Health…= keys. An absent field is taken from the image. Times are milliseconds. */
export interface ContainerHealth {
  /** The probe's argument vector. Empty if the unit disables the image's health check. */
  readonly command?: readonly string[];
  readonly intervalMs?: number;
  readonly timeoutMs?: number;
  readonly startPeriodMs?: number;
  readonly retries?: number;
  /** HealthOnFailure= is `restart` or `kill`. Otherwise a failing container is only reported. */
  readonly restarts: boolean;
}

/**
 * The [Container] section of a service, with specifiers expanded. An absent field is taken from the
 * image. Memory=, PidsLimit=, Ulimit=, StopTimeout= and Notify= appear in the model's `service`.
 */
export interface ContainerSection {
  /** Image=, as written. In a template, `%i` is empty here: see `imageDependsOnInstance`. */
  readonly image: string;
  /** The unit is a template whose Image= contains `%i`, so only its instances name an image. */
  readonly imageDependsOnInstance: boolean;
  readonly pull?: PullPolicy;
  /** AutoUpdate=. A supervisor does not act on it. */
  readonly autoUpdate?: "registry" | "local";
  /** Secret=, in order. The options are `type` (`mount` or `env`), `target`, `uid`, `gid` and `mode`. */
  readonly secrets: readonly SecretUse[];
  readonly name?: string;
  /** Present with Pod=. The pod then provides the network, the host name and /dev/shm. */
  readonly pod?: PodMembership;
  /** Replaces the image's entrypoint and discards its command. */
  readonly entrypoint?: readonly string[];
  /** Exec=. Replaces the image's command. */
  readonly command?: readonly string[];
  /** An undefined value is taken from the environment of [Service]. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Absolute paths on the host. */
  readonly environmentFiles: readonly string[];
  readonly user?: string;
  readonly group?: string;
  readonly groups: readonly string[];
  readonly workingDirectory?: string;
  readonly hostName?: string;
  /** `bridge` if Network= names a network, and `default` if there is no Network=. */
  readonly network: "default" | "bridge" | "host" | "none";
  /** Empty for `host` and `none`, and in a pod. Without Network=, it holds the network `default`. */
  readonly networks: readonly ContainerNetwork[];
  /** PublishPort=, for TCP and UDP. The machine chooses a free port unless `fixedHostPorts` has a result. */
  readonly publishedPorts: readonly PortMapping[];
  readonly links: readonly ContainerLink[];
  /** The host name and ContainerName=, in lower case. They resolve to this container's address. */
  readonly instanceNames: readonly string[];
  /** The unit can run only on a machine that has container networking turned on. */
  readonly requiresNetwork: boolean;
  /** AddHost=. An address can be `host-gateway`. */
  readonly hosts: readonly HostMapping[];
  readonly dns: {
    readonly servers: readonly string[];
    readonly search: readonly string[];
    readonly options: readonly string[];
  };
  readonly binds: readonly ContainerBind[];
  readonly volumes: readonly ContainerVolume[];
  readonly tmpfs: readonly TmpfsMount[];
  readonly shares?: readonly ContainerShare[];
  readonly devices: readonly ContainerBind[];
  /** Device= in [X-Compose]: names of the Container Device Interface, such as `nvidia.com/gpu=0`. */
  readonly cdiDevices?: readonly string[];
  /** These run in order after each start, and before each stop of a container that still runs. */
  readonly postStart?: readonly ContainerHook[];
  readonly preStop?: readonly ContainerHook[];
  readonly readOnly: boolean;
  /** With `readOnly`: /run, /tmp and /var/tmp are writable tmpfs mounts. */
  readonly readOnlyTmpfs: boolean;
  readonly shmBytes?: number;
  /** Names such as `CAP_NET_ADMIN`, or `all`. */
  readonly addedCapabilities: readonly string[];
  readonly droppedCapabilities: readonly string[];
  readonly noNewPrivileges: boolean;
  /** False with SeccompProfile=unconfined. */
  readonly seccomp: boolean;
  /** UserNS=. If absent, the container has a user namespace on machines that can provide one. */
  readonly userNamespace?: "auto" | "host";
  readonly init: boolean;
  readonly sysctls: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** LogDriver=none: the journal keeps none of its output. */
  readonly discardsOutput?: boolean;
  readonly stopSignal?: string;
  /** ReloadCmd=, which runs in the container. */
  readonly reloadCommand?: readonly string[];
  readonly reloadSignal?: string;
  /** A name such as `Europe/Berlin`, or `local` for the machine's. */
  readonly timeZone?: string;
  readonly health: ContainerHealth;
  /** Notify=healthy: the start is complete when the health check first succeeds. */
  readonly startsWhenHealthy: boolean;
}
