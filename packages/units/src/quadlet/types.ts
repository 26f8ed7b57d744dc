/** Ports from `first` to `last`, which are the same for one port. */
export interface PortRange {
  readonly first: number;
  readonly last: number;
}

/** PublishPort=. Without `host` podman takes a free port, without `ip` all addresses. */
export interface PortMapping {
  readonly ip?: string;
  readonly host?: PortRange;
  readonly container: PortRange;
  readonly protocol: "tcp" | "udp" | "sctp";
}

/** AddHost=. The address can be `host-gateway`. */
export interface HostMapping {
  readonly names: readonly string[];
  readonly ip: string;
}

/**
 * Volume=. The source is a path, a volume name or a `.volume` file. Without one, the volume is
 * anonymous.
 */
export interface VolumeMount {
  readonly source?: string;
  readonly destination: string;
  readonly options: readonly string[];
}

/** Tmpfs=. */
export interface TmpfsMount {
  readonly destination: string;
  readonly options: readonly string[];
}

/** Mount=, its other options by name; `true` for those without a value. */
export interface Mount {
  readonly type: string;
  readonly source?: string;
  readonly options: Readonly<Record<string, string | true>>;
}

/** AddDevice=. */
export interface DeviceMapping {
  readonly host: string;
  readonly container?: string;
  /** A subset of `rwm`. */
  readonly rights?: string;
  /** The device is skipped if the host does not have it. */
  readonly optional: boolean;
}

/** Secret=. */
export interface SecretUse {
  readonly name: string;
  readonly options: Readonly<Record<string, string | true>>;
}

/** UIDMap= and GIDMap=: maps `amount` IDs starting at `container` to IDs starting at `from`. */
export interface IdMapping {
  readonly container: number;
  readonly from: number;
  readonly amount: number;
  /** `+`, `u` and `g`, and `@` for an ID of the host. */
  readonly flags: string;
}

/** Ulimit=. -1 means the maximum. */
export interface Ulimit {
  readonly name: string;
  readonly soft: number;
  readonly hard: number;
}

type Pairs = Readonly<Record<string, string | undefined>>;

/** Keys common to all Quadlet sections. */
interface Common {
  readonly ContainersConfModule?: readonly string[];
  readonly GlobalArgs?: readonly string[];
  readonly PodmanArgs?: readonly string[];
  /** The generated service's name, without `.service`. */
  readonly ServiceName?: string;
}

interface UserMappings {
  readonly UserNS?: string;
}

interface IdMappings extends UserMappings {
  readonly GIDMap?: readonly IdMapping[];
  readonly SubGIDMap?: string;
  readonly SubUIDMap?: string;
  readonly UIDMap?: readonly IdMapping[];
}

interface Resolving {
  readonly DNS?: readonly string[];
  readonly DNSOption?: readonly string[];
  readonly DNSSearch?: readonly string[];
}

/** Network keys common to [Container] and [Pod]. */
interface Networking extends Resolving {
  readonly AddHost?: readonly HostMapping[];
  readonly IP?: string;
  readonly IP6?: string;
  readonly Network?: readonly string[];
  readonly NetworkAlias?: readonly string[];
  readonly PublishPort?: readonly PortMapping[];
}

interface Retrying {
  readonly Retry?: number;
  /** Milliseconds. */
  readonly RetryDelay?: number;
}

/** Health checks; times are milliseconds. */
interface Health {
  readonly HealthCmd?: string;
  readonly HealthInterval?: number | "disable";
  readonly HealthLogDestination?: string;
  readonly HealthMaxLogCount?: number;
  readonly HealthMaxLogSize?: number;
  readonly HealthOnFailure?: "none" | "kill" | "restart" | "stop";
  readonly HealthRetries?: number;
  readonly HealthStartPeriod?: number;
  readonly HealthStartupCmd?: string;
  readonly HealthStartupInterval?: number | "disable";
  readonly HealthStartupRetries?: number;
  readonly HealthStartupSuccess?: number;
  readonly HealthStartupTimeout?: number;
  readonly HealthTimeout?: number;
}

/** When podman fetches an image. */
export type PullPolicy = "always" | "missing" | "never" | "newer";

/** [Container] by the names of its keys (podman-systemd.unit(5)). */
export interface ContainerSettings extends Common, IdMappings, Networking, Retrying, Health {
  readonly AddCapability?: readonly string[];
  readonly AddDevice?: readonly DeviceMapping[];
  readonly Annotation?: Pairs;
  readonly AppArmor?: string;
  readonly AutoUpdate?: "registry" | "local";
  readonly CgroupsMode?: "enabled" | "disabled" | "no-conmon" | "split";
  readonly ContainerName?: string;
  readonly DropCapability?: readonly string[];
  readonly Entrypoint?: string;
  readonly Environment?: Pairs;
  readonly EnvironmentFile?: readonly string[];
  readonly EnvironmentHost?: boolean;
  /** Arguments for the image's entry point. */
  readonly Exec?: readonly string[];
  readonly ExposeHostPort?: readonly string[];
  readonly Group?: string;
  readonly GroupAdd?: readonly string[];
  readonly HostName?: string;
  readonly HttpProxy?: boolean;
  readonly Image?: string;
  readonly ImageVolume?: "anonymous" | "bind" | "tmpfs" | "ignore";
  readonly Label?: Pairs;
  readonly LogDriver?: string;
  readonly LogOpt?: Pairs;
  readonly Mask?: readonly string[];
  /** Bytes. */
  readonly Memory?: number;
  readonly Mount?: readonly Mount[];
  readonly NoNewPrivileges?: boolean;
  readonly Notify?: boolean | "healthy";
  /** -1 for no limit. */
  readonly PidsLimit?: number;
  readonly Pod?: string;
  readonly Pull?: PullPolicy;
  readonly ReadOnly?: boolean;
  readonly ReadOnlyTmpfs?: boolean;
  readonly ReloadCmd?: readonly string[];
  readonly ReloadSignal?: string;
  readonly Rootfs?: string;
  readonly RunInit?: boolean;
  readonly SeccompProfile?: string;
  readonly Secret?: readonly SecretUse[];
  readonly SecurityLabelDisable?: boolean;
  readonly SecurityLabelFileType?: string;
  readonly SecurityLabelLevel?: string;
  readonly SecurityLabelNested?: boolean;
  readonly SecurityLabelType?: string;
  /** Bytes. */
  readonly ShmSize?: number;
  readonly StartWithPod?: boolean;
  readonly StopSignal?: string;
  /** Seconds. */
  readonly StopTimeout?: number;
  readonly Sysctl?: Pairs;
  readonly Timezone?: string;
  readonly Tmpfs?: readonly TmpfsMount[];
  readonly Ulimit?: readonly (Ulimit | "host")[];
  readonly Unmask?: readonly string[];
  readonly User?: string;
  readonly Volume?: readonly VolumeMount[];
  readonly WorkingDir?: string;
}

/** [Pod]. */
export interface PodSettings extends Common, IdMappings, Networking {
  readonly ExitPolicy?: "continue" | "stop";
  readonly HostName?: string;
  readonly Label?: Pairs;
  readonly PodName?: string;
  readonly ShmSize?: number;
  readonly StopTimeout?: number;
  readonly Volume?: readonly VolumeMount[];
}

/** [Volume]. */
export interface VolumeSettings extends Common {
  readonly Copy?: boolean;
  readonly Device?: string;
  readonly Driver?: string;
  readonly GID?: number;
  readonly Group?: string;
  readonly Image?: string;
  readonly Label?: Pairs;
  readonly Options?: string;
  readonly Type?: string;
  readonly UID?: number;
  readonly User?: string;
  readonly VolumeName?: string;
}

/** [Network]. */
export interface NetworkSettings extends Common {
  readonly DNS?: readonly string[];
  readonly DisableDNS?: boolean;
  readonly Driver?: string;
  readonly Gateway?: readonly string[];
  readonly IPAMDriver?: "host-local" | "dhcp" | "none";
  readonly IPRange?: readonly string[];
  readonly IPv6?: boolean;
  readonly InterfaceName?: string;
  readonly Internal?: boolean;
  readonly Label?: Pairs;
  readonly NetworkDeleteOnStop?: boolean;
  readonly NetworkName?: string;
  readonly Options?: Pairs;
  readonly Subnet?: readonly string[];
}

/** Keys for connecting to image registries. */
interface Registry extends Retrying {
  readonly AuthFile?: string;
  readonly TLSVerify?: boolean;
}

interface Pulling extends Registry {
  readonly CertDir?: string;
  readonly Creds?: string;
  readonly DecryptionKey?: string;
}

/** [Image]. */
export interface ImageSettings extends Common, Pulling {
  readonly AllTags?: boolean;
  readonly Arch?: string;
  readonly Image?: string;
  readonly ImageTag?: string;
  readonly OS?: string;
  readonly Policy?: PullPolicy;
  readonly Variant?: string;
}

/** [Kube]. */
export interface KubeSettings extends Common, UserMappings {
  /** `registry` or `local`, optionally prefixed with a container name and a slash. */
  readonly AutoUpdate?: readonly string[];
  readonly ConfigMap?: readonly string[];
  readonly ExitCodePropagation?: "all" | "any" | "none";
  readonly KubeDownForce?: boolean;
  readonly LogDriver?: string;
  readonly LogOpt?: Pairs;
  readonly Network?: readonly string[];
  readonly PublishPort?: readonly PortMapping[];
  readonly SetWorkingDirectory?: "yaml" | "unit";
  readonly Yaml?: readonly string[];
}

/** [Build]. */
export interface BuildSettings extends Common, Resolving, Registry {
  readonly Annotation?: Pairs;
  readonly Arch?: string;
  readonly BuildArg?: Pairs;
  readonly Environment?: Pairs;
  readonly File?: string;
  readonly ForceRM?: boolean;
  readonly GroupAdd?: readonly string[];
  readonly IgnoreFile?: string;
  readonly ImageTag?: readonly string[];
  readonly Label?: Pairs;
  readonly Network?: readonly string[];
  readonly Pull?: PullPolicy;
  readonly Secret?: readonly SecretUse[];
  /** A path, a URL, or `file` or `unit` for the directory of that file. */
  readonly SetWorkingDirectory?: string;
  readonly Target?: string;
  readonly Variant?: string;
  readonly Volume?: readonly VolumeMount[];
}

/** [Artifact]. */
export interface ArtifactSettings extends Common, Pulling {
  readonly Artifact?: string;
  readonly Quiet?: boolean;
}

/** The Quadlet sections by file extension. */
export interface QuadletSections {
  readonly container: ContainerSettings;
  readonly pod: PodSettings;
  readonly volume: VolumeSettings;
  readonly network: NetworkSettings;
  readonly image: ImageSettings;
  readonly kube: KubeSettings;
  readonly build: BuildSettings;
  readonly artifact: ArtifactSettings;
}

/** A Quadlet file extension. */
export type QuadletType = keyof QuadletSections;
