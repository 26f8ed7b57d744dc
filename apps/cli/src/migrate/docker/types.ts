// The fields of Docker's Engine API that a move reads. Docker writes null for an empty list or map.

export type Labels = Readonly<Record<string, string>>;

/** `GET /info`. */
export interface DockerInfo {
  readonly ID: string;
  readonly Name: string;
  readonly ServerVersion: string;
  readonly OperatingSystem: string;
  readonly DockerRootDir: string;
  /** The kernel has the memory controller. */
  readonly MemoryLimit?: boolean;
  readonly Driver: string;
  readonly DriverStatus: readonly (readonly string[])[] | null;
  /** Such as `name=rootless` and `name=userns`. */
  readonly SecurityOptions: readonly string[] | null;
}

/** The settings that a container inherits from its image. */
export interface ProcessConfig {
  readonly Env?: readonly string[] | null;
  readonly Cmd?: readonly string[] | null;
  readonly Entrypoint?: readonly string[] | null;
  readonly User?: string;
  readonly WorkingDir?: string;
  readonly Labels?: Labels | null;
  readonly Volumes?: Readonly<Record<string, unknown>> | null;
  readonly ExposedPorts?: Readonly<Record<string, unknown>> | null;
  readonly Healthcheck?: { readonly Test?: readonly string[] } | null;
}

export interface RestartPolicy {
  readonly Name: string;
  readonly MaximumRetryCount: number;
}

/** The host's addresses, by container port such as `80/tcp`. */
export type PortMap = Readonly<
  Record<string, readonly { readonly HostIp: string; readonly HostPort: string }[] | null>
>;

export interface DockerMount {
  readonly Type: string;
  /** Only a volume has a name. */
  readonly Name?: string;
  readonly Source: string;
  readonly Destination: string;
  readonly RW: boolean;
}

/** A container's connection to a network. */
export interface DockerEndpoint {
  readonly NetworkID: string;
  readonly IPAddress: string;
  readonly GlobalIPv6Address?: string;
  /** It is null for a dynamic address. */
  readonly IPAMConfig: { readonly IPv4Address?: string; readonly IPv6Address?: string } | null;
  readonly Aliases: readonly string[] | null;
  readonly Links?: readonly string[] | null;
  readonly MacAddress?: string;
  readonly DriverOpts?: Labels | null;
  readonly GwPriority?: number;
}

/** The settings of a container that do not come from its image. */
export interface DockerHostConfig {
  readonly RestartPolicy: RestartPolicy;
  readonly AutoRemove: boolean;
  readonly NetworkMode: string;
  readonly PortBindings: PortMap | null;
  readonly Privileged: boolean;
  readonly ReadonlyRootfs: boolean;
  readonly CapAdd: readonly string[] | null;
  readonly Dns?: readonly string[] | null;
  readonly ExtraHosts?: readonly string[] | null;
  readonly Sysctls?: Labels | null;
  readonly Devices?: readonly { readonly PathOnHost: string }[] | null;
  readonly CapDrop: readonly string[] | null;
  readonly UsernsMode: string;
  readonly SecurityOpt?: readonly string[] | null;
  readonly MaskedPaths?: readonly string[] | null;
  readonly PidMode?: string;
  readonly IpcMode?: string;
  readonly GroupAdd?: readonly string[] | null;
  /** Mount options, by path. Those of Compose's long syntax are in `Mounts`. */
  readonly Tmpfs?: Labels | null;
  readonly Mounts?: readonly MountRequest[] | null;
  readonly Memory?: number;
  readonly MemoryReservation?: number;
  readonly MemorySwap?: number;
  readonly NanoCpus?: number;
  readonly CpuShares?: number;
  readonly CpuPeriod?: number;
  readonly CpuQuota?: number;
  readonly CpusetCpus?: string;
  readonly PidsLimit?: number | null;
  readonly ShmSize?: number;
  readonly Ulimits?: readonly Ulimit[] | null;
}

interface MountRequest {
  readonly Type: string;
  readonly Target: string;
  readonly TmpfsOptions?: { readonly SizeBytes?: number } | null;
}

interface Ulimit {
  readonly Name: string;
  readonly Soft: number;
  readonly Hard: number;
}

/** `GET /containers/ID/json`. */
export interface DockerContainer {
  readonly Id: string;
  /** It starts with a slash. */
  readonly Name: string;
  readonly Created: string;
  /** The image's ID. `Config.Image` is only the tag, which may have moved. */
  readonly Image: string;
  readonly State: {
    readonly Status: string;
    /** It is also true while the container is paused or restarting. */
    readonly Running: boolean;
    readonly ExitCode: number;
    readonly Pid: number;
    readonly StartedAt: string;
    readonly FinishedAt: string;
    readonly Health?: { readonly Status: string } | null;
  };
  readonly Config: ProcessConfig & { readonly Image: string; readonly Hostname: string };
  readonly HostConfig: DockerHostConfig;
  readonly Mounts: readonly DockerMount[];
  readonly NetworkSettings: {
    readonly Ports: PortMap | null;
    readonly Networks: Readonly<Record<string, DockerEndpoint>> | null;
  };
}

/** `GET /images/ID/json`. */
export interface DockerImage {
  readonly Id: string;
  /** The time of the build. It is missing if the image has none. */
  readonly Created?: string;
  readonly RepoTags: readonly string[] | null;
  readonly RepoDigests: readonly string[] | null;
  readonly Size: number;
  readonly Config: ProcessConfig | null;
  readonly RootFS: { readonly Layers?: readonly string[] };
}

/** `GET /volumes/NAME`. */
export interface DockerVolume {
  readonly Name: string;
  readonly Driver: string;
  readonly Mountpoint: string;
  readonly Labels: Labels | null;
  readonly Options: Labels | null;
}

export interface AddressPool {
  readonly Subnet?: string;
  readonly Gateway?: string;
  readonly IPRange?: string;
  readonly AuxiliaryAddresses?: Labels;
}

/** `GET /networks/ID`. */
export interface DockerNetwork {
  readonly Id: string;
  readonly Name: string;
  readonly Driver: string;
  readonly Internal: boolean;
  readonly Attachable: boolean;
  readonly EnableIPv6: boolean;
  readonly IPAM: { readonly Driver: string; readonly Config: readonly AddressPool[] | null };
  readonly Options: Labels | null;
  readonly Labels: Labels | null;
}
