import { boolean, oneOf } from "../keys/scalar-types.js";
import type { KeySpec, KeyTable, ValueType } from "../keys/value-type.js";
import { count, duration, interval, size } from "./amount-types.js";
import {
  addressRanges,
  exposedPorts,
  gateways,
  hostMappings,
  ipv4,
  ipv6,
  nameservers,
  publishedPorts,
  subnets,
} from "./network-types.js";
import { commandWords, eachLine, eachWord, line, pairs } from "./podman-value.js";
import {
  capabilities,
  idMappings,
  notify,
  signal,
  ulimits,
  updatePolicies,
  userNamespace,
} from "./process-types.js";
import { devices, mounts, secrets, tmpfsMounts, volumeMounts } from "./storage-types.js";
import type {
  ArtifactSettings,
  BuildSettings,
  ContainerSettings,
  ImageSettings,
  KubeSettings,
  NetworkSettings,
  PodSettings,
  PullPolicy,
  QuadletType,
  VolumeSettings,
} from "./types.js";

/** A key table whose value types must match the section's interface. */
type KeysOf<Section> = {
  readonly [Key in keyof Section]-?: KeySpec & {
    readonly type: ValueType<Exclude<Section[Key], undefined>>;
  };
};

type Rows<Key extends string, T> = { readonly [K in Key]: { readonly type: ValueType<T> } };

/** The same type for several keys. */
function rows<const T, Key extends string>(
  type: ValueType<T>,
  ...names: readonly Key[]
): Rows<Key, T> {
  return Object.fromEntries(names.map((name) => [name, { type }])) as Rows<Key, T>;
}

const COMMON = {
  ...rows(eachLine, "ContainersConfModule"),
  ...rows(eachWord, "GlobalArgs", "PodmanArgs"),
  ...rows(line, "ServiceName"),
};

const retired = { type: line, deprecated: "Use UserNS=, UIDMap= and GIDMap=." };
const REMAP = { RemapGid: retired, RemapUid: retired, RemapUidSize: retired, RemapUsers: retired };

const pullPolicy: ValueType<PullPolicy> = oneOf(
  "pull policy",
  ["always", "missing", "never", "newer"],
  "reset",
);

const RETRYING = { ...rows(count(0), "Retry"), ...rows(duration, "RetryDelay") };
const RESOLVING = {
  ...rows(nameservers, "DNS"),
  ...rows(eachLine, "DNSOption", "DNSSearch"),
};
const MAPPINGS = {
  ...REMAP,
  ...rows(idMappings, "GIDMap", "UIDMap"),
  ...rows(line, "SubGIDMap", "SubUIDMap"),
  ...rows(userNamespace, "UserNS"),
};
const NETWORKING = {
  ...RESOLVING,
  ...rows(hostMappings, "AddHost"),
  ...rows(ipv4, "IP"),
  ...rows(ipv6, "IP6"),
  ...rows(eachLine, "Network", "NetworkAlias"),
  ...rows(publishedPorts, "PublishPort"),
};

const HEALTH = {
  ...rows(line, "HealthCmd", "HealthLogDestination", "HealthStartupCmd"),
  ...rows(interval, "HealthInterval", "HealthStartupInterval"),
  ...rows(
    count(0),
    ...([
      "HealthMaxLogCount",
      "HealthMaxLogSize",
      "HealthRetries",
      "HealthStartupRetries",
    ] as const),
    "HealthStartupSuccess",
  ),
  ...rows(oneOf("action", ["none", "kill", "restart", "stop"], "reset"), "HealthOnFailure"),
  ...rows(duration, "HealthStartPeriod", "HealthStartupTimeout", "HealthTimeout"),
};

const DEPRECATED = { VolatileTmp: { type: boolean, deprecated: "Use Tmpfs=/tmp." } };

const CONTAINER: KeysOf<ContainerSettings> = {
  ...COMMON,
  ...MAPPINGS,
  ...NETWORKING,
  ...RETRYING,
  ...HEALTH,
  ...DEPRECATED,
  ...rows(capabilities, "AddCapability", "DropCapability"),
  ...rows(devices, "AddDevice"),
  ...rows(pairs, "Annotation", "Environment", "Label", "LogOpt", "Sysctl"),
  ...rows(oneOf("auto-update policy", ["registry", "local"], "reset"), "AutoUpdate"),
  ...rows(
    oneOf("cgroups mode", ["enabled", "disabled", "no-conmon", "split"], "reset"),
    "CgroupsMode",
  ),
  ...rows(
    line,
    "AppArmor",
    "ContainerName",
    "Entrypoint",
    "Group",
    "HostName",
    "Image",
    "LogDriver",
  ),
  ...rows(line, "Pod", "Rootfs", "SeccompProfile", "SecurityLabelFileType", "SecurityLabelLevel"),
  ...rows(line, "SecurityLabelType", "Timezone", "User", "WorkingDir"),
  ...rows(eachWord, "EnvironmentFile", "Mask", "Unmask"),
  ...rows(commandWords, "Exec"),
  ...rows({ ...commandWords, list: false }, "ReloadCmd"),
  ...rows(eachLine, "GroupAdd"),
  ...rows(boolean, "EnvironmentHost", "HttpProxy", "NoNewPrivileges", "ReadOnly", "ReadOnlyTmpfs"),
  ...rows(boolean, "RunInit", "SecurityLabelDisable", "SecurityLabelNested", "StartWithPod"),
  ...rows(
    oneOf("treatment of image volumes", ["anonymous", "bind", "tmpfs", "ignore"], "reset"),
    "ImageVolume",
  ),
  ...rows(exposedPorts, "ExposeHostPort"),
  ...rows(size, "Memory", "ShmSize"),
  ...rows(mounts, "Mount"),
  ...rows(notify, "Notify"),
  ...rows(count(-1), "PidsLimit", "StopTimeout"),
  ...rows(pullPolicy, "Pull"),
  ...rows(signal, "ReloadSignal", "StopSignal"),
  ...rows(secrets, "Secret"),
  ...rows(tmpfsMounts, "Tmpfs"),
  ...rows(ulimits, "Ulimit"),
  ...rows(volumeMounts, "Volume"),
};

const POD: KeysOf<PodSettings> = {
  ...COMMON,
  ...MAPPINGS,
  ...NETWORKING,
  ...rows(oneOf("exit policy", ["continue", "stop"], "reset"), "ExitPolicy"),
  ...rows(line, "HostName", "PodName"),
  ...rows(pairs, "Label"),
  ...rows(size, "ShmSize"),
  ...rows(count(-1), "StopTimeout"),
  ...rows(volumeMounts, "Volume"),
};

const VOLUME: KeysOf<VolumeSettings> = {
  ...COMMON,
  ...rows(boolean, "Copy"),
  ...rows(line, "Device", "Driver", "Group", "Image", "Options", "Type", "User", "VolumeName"),
  ...rows(count(0), "GID", "UID"),
  ...rows(pairs, "Label"),
};

const NETWORK: KeysOf<NetworkSettings> = {
  ...COMMON,
  ...rows(nameservers, "DNS"),
  ...rows(boolean, "DisableDNS", "IPv6", "Internal", "NetworkDeleteOnStop"),
  ...rows(line, "Driver", "InterfaceName", "NetworkName"),
  ...rows(gateways, "Gateway"),
  ...rows(oneOf("IPAM driver", ["host-local", "dhcp", "none"], "reset"), "IPAMDriver"),
  ...rows(addressRanges, "IPRange"),
  ...rows(pairs, "Label", "Options"),
  ...rows(subnets, "Subnet"),
};

const PULLING = {
  ...RETRYING,
  ...rows(line, "AuthFile", "CertDir", "Creds", "DecryptionKey"),
  ...rows(boolean, "TLSVerify"),
};

const IMAGE: KeysOf<ImageSettings> = {
  ...COMMON,
  ...PULLING,
  ...rows(boolean, "AllTags"),
  ...rows(line, "Arch", "Image", "ImageTag", "OS", "Variant"),
  ...rows(pullPolicy, "Policy"),
};

const KUBE: KeysOf<KubeSettings> = {
  ...COMMON,
  ...REMAP,
  ...rows(updatePolicies, "AutoUpdate"),
  ...rows(eachWord, "ConfigMap", "Yaml"),
  ...rows(
    oneOf("exit code propagation mode", ["all", "any", "none"], "reset"),
    "ExitCodePropagation",
  ),
  ...rows(boolean, "KubeDownForce"),
  ...rows(line, "LogDriver"),
  ...rows(pairs, "LogOpt"),
  ...rows(eachLine, "Network"),
  ...rows(publishedPorts, "PublishPort"),
  ...rows(oneOf("working directory", ["yaml", "unit"], "reset"), "SetWorkingDirectory"),
  ...rows(userNamespace, "UserNS"),
};

const BUILD: KeysOf<BuildSettings> = {
  ...COMMON,
  ...RESOLVING,
  ...RETRYING,
  ...rows(pairs, "Annotation", "BuildArg", "Environment", "Label"),
  ...rows(
    line,
    "Arch",
    "AuthFile",
    "File",
    "IgnoreFile",
    "SetWorkingDirectory",
    "Target",
    "Variant",
  ),
  ...rows(boolean, "ForceRM", "TLSVerify"),
  ...rows(eachLine, "GroupAdd", "ImageTag", "Network"),
  ...rows(pullPolicy, "Pull"),
  ...rows(secrets, "Secret"),
  ...rows(volumeMounts, "Volume"),
};

const ARTIFACT: KeysOf<ArtifactSettings> = {
  ...COMMON,
  ...PULLING,
  ...rows(line, "Artifact"),
  ...rows(boolean, "Quiet"),
};

/** The keys of each kind of quadlet file, as of podman 6 (podman-systemd.unit(5)). */
export const QUADLET_KEYS: Readonly<Record<QuadletType, KeyTable>> = {
  container: CONTAINER,
  pod: POD,
  volume: VOLUME,
  network: NETWORK,
  image: IMAGE,
  kube: KUBE,
  build: BUILD,
  artifact: ARTIFACT,
};
