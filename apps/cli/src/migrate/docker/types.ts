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
  /** "1" or "2". Releases before 20.10 leave it out, and know only the first. */
  readonly CgroupVersion?: string;
  readonly LoggingDriver?: string;
  readonly DefaultRuntime?: string;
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
  readonly Healthcheck?: DockerHealthcheck | null;
  readonly StopSignal?: string;
}

/** Times are in nanoseconds. */
export interface DockerHealthcheck {
  readonly Test?: readonly string[];
  readonly Interval?: number;
  readonly Timeout?: number;
  readonly StartPeriod?: number;
  readonly StartInterval?: number;
  readonly Retries?: number;
}

/** A container's `Config`. */
export interface ContainerConfig extends ProcessConfig {
  readonly Image: string;
  readonly Hostname: string;
  readonly Domainname?: string;
  /** Present only if the user has chosen it. */
  readonly MacAddress?: string;
  readonly Tty?: boolean;
  readonly OpenStdin?: boolean;
  /** In seconds. */
  readonly StopTimeout?: number | null;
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
  /** The options of the short syntax, such as `ro,rslave`. */
  readonly Mode?: string;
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
  readonly DnsSearch?: readonly string[] | null;
  readonly DnsOptions?: readonly string[] | null;
  readonly Devices?: readonly DockerDevice[] | null;
  readonly DeviceRequests?: readonly DockerDeviceRequest[] | null;
  readonly DeviceCgroupRules?: readonly string[] | null;
  readonly PublishAllPorts?: boolean;
  /** The links on the default bridge. Those of other networks are in their endpoints. */
  readonly Links?: readonly string[] | null;
  readonly Init?: boolean | null;
  readonly Runtime?: string;
  readonly LogConfig?: { readonly Type: string; readonly Config: Labels | null };
  readonly UTSMode?: string;
  /** Since Docker 29.8. */
  readonly Umask?: number | null;
  readonly CgroupnsMode?: string;
  readonly CgroupParent?: string;
  readonly OomScoreAdj?: number;
  readonly StorageOpt?: Labels | null;
  readonly CpuRealtimePeriod?: number;
  readonly CpuRealtimeRuntime?: number;
  readonly BlkioWeight?: number;
  readonly BlkioWeightDevice?: readonly unknown[] | null;
  readonly BlkioDeviceReadBps?: readonly unknown[] | null;
  readonly BlkioDeviceWriteBps?: readonly unknown[] | null;
  readonly BlkioDeviceReadIOps?: readonly unknown[] | null;
  readonly BlkioDeviceWriteIOps?: readonly unknown[] | null;
  readonly CapDrop: readonly string[] | null;
  readonly UsernsMode: string;
  readonly SecurityOpt?: readonly string[] | null;
  readonly MaskedPaths?: readonly string[] | null;
  readonly PidMode?: string;
  readonly IpcMode?: string;
  readonly GroupAdd?: readonly string[] | null;
  /** Mount options, by path. Those of Compose's long syntax are in `Mounts`. */
  readonly Tmpfs?: Labels | null;
  readonly Binds?: readonly string[] | null;
  readonly Mounts?: readonly MountRequest[] | null;
  readonly Memory?: number;
  readonly MemoryReservation?: number;
  readonly MemorySwap?: number;
  readonly NanoCpus?: number;
  readonly CpuShares?: number;
  readonly CpuPeriod?: number;
  readonly CpuQuota?: number;
  readonly CpusetCpus?: string;
  readonly CpusetMems?: string;
  readonly PidsLimit?: number | null;
  readonly ShmSize?: number;
  readonly Ulimits?: readonly Ulimit[] | null;
}

interface MountRequest {
  readonly Type: string;
  readonly Target: string;
  readonly BindOptions?: { readonly Propagation?: string } | null;
  readonly VolumeOptions?: { readonly NoCopy?: boolean; readonly Subpath?: string } | null;
  readonly TmpfsOptions?: { readonly SizeBytes?: number; readonly Mode?: number } | null;
}

interface DockerDevice {
  readonly PathOnHost: string;
  readonly PathInContainer?: string;
  readonly CgroupPermissions?: string;
}

interface DockerDeviceRequest {
  readonly Driver?: string;
  /** -1 means all. */
  readonly Count?: number;
  readonly DeviceIDs?: readonly string[] | null;
  readonly Capabilities?: readonly (readonly string[])[] | null;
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
  readonly Config: ContainerConfig;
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
