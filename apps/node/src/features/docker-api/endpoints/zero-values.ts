// Docker sends these fields for every container, and clients in typed languages dereference them.
// They have no counterpart in a unit, or none that a reading client needs.

const zeros = (value: unknown, names: string): object =>
  Object.fromEntries(names.split(/\s+/).map((name) => [name, value]));

/** Go's zero time. */
export const NEVER = "0001-01-01T00:00:00Z";

/** The top level of an inspection. */
export const CONTAINER: object = {
  ...zeros(
    "",
    "ResolvConfPath HostnamePath HostsPath LogPath MountLabel ProcessLabel AppArmorProfile",
  ),
  Driver: "overlay2",
  Platform: "linux",
  ExecIDs: null,
  GraphDriver: { Data: {}, Name: "overlay2" },
};

/** `State`. */
export const STATE: object = {
  OOMKilled: false,
  Dead: false,
  Error: "",
  StartedAt: NEVER,
  FinishedAt: NEVER,
};

/** `Config`. */
export const CONFIG: object = {
  ...zeros(false, "AttachStdin AttachStdout AttachStderr StdinOnce"),
  Domainname: "",
  Volumes: null,
  OnBuild: null,
};

/** An image's `Config`. */
export const IMAGE_CONFIG: object = {
  ...zeros(null, "Cmd Entrypoint Env Labels OnBuild Volumes"),
  ArgsEscaped: false,
  User: "",
  WorkingDir: "",
};

/** `HostConfig`. */
export const HOST_CONFIG: object = {
  ...zeros(
    "",
    `ContainerIDFile VolumeDriver Cgroup PidMode UTSMode UsernsMode Isolation CgroupParent
    CpusetCpus CpusetMems`,
  ),
  ...zeros(
    0,
    `OomScoreAdj ShmSize CpuShares BlkioWeight CpuPeriod CpuQuota CpuRealtimePeriod
    CpuRealtimeRuntime MemoryReservation MemorySwap CpuCount CpuPercent IOMaximumIOps IOMaximumBandwidth`,
  ),
  ...zeros(false, "PublishAllPorts OomKillDisable"),
  ...zeros(
    null,
    `VolumesFrom CapAdd CapDrop Dns DnsOptions DnsSearch GroupAdd Links SecurityOpt
    BlkioWeightDevice BlkioDeviceReadBps BlkioDeviceWriteBps BlkioDeviceReadIOps BlkioDeviceWriteIOps
    Devices DeviceCgroupRules DeviceRequests MemorySwappiness PidsLimit Ulimits`,
  ),
  ...zeros([], "ExtraHosts MaskedPaths ReadonlyPaths"),
  // As with this driver, only the API can read the logs.
  LogConfig: { Type: "local", Config: {} },
  ConsoleSize: [0, 0],
  CgroupnsMode: "private",
  IpcMode: "private",
  Runtime: "runc",
};

/** The fields that an entry of `Networks` shares with `NetworkSettings`. */
const ADDRESSES: object = {
  ...zeros("", "EndpointID Gateway GlobalIPv6Address IPv6Gateway MacAddress"),
  ...zeros(0, "GlobalIPv6PrefixLen IPPrefixLen"),
};

/** `NetworkSettings`. */
export const NETWORK_SETTINGS: object = {
  ...ADDRESSES,
  ...zeros("", "Bridge SandboxID SandboxKey LinkLocalIPv6Address"),
  ...zeros(null, "SecondaryIPAddresses SecondaryIPv6Addresses"),
  HairpinMode: false,
  LinkLocalIPv6PrefixLen: 0,
};

/** An entry of `Networks`. */
export const ENDPOINT: object = {
  ...ADDRESSES,
  ...zeros(null, "IPAMConfig Links Aliases DriverOpts DNSNames"),
  GwPriority: 0,
};

/** An entry of `Mounts`. */
export const MOUNT: object = zeros("", "Source Mode Propagation");

/** `blkio_stats`. */
export const BLOCK_IO: object = zeros(
  [],
  `io_service_bytes_recursive io_serviced_recursive io_queue_recursive io_service_time_recursive
    io_wait_time_recursive io_merged_recursive io_time_recursive sectors_recursive`,
);

/** `/info`. */
export const INFO: object = {
  ...zeros(
    true,
    "MemoryLimit SwapLimit CpuCfsPeriod CpuCfsQuota CPUShares CPUSet PidsLimit IPv4Forwarding",
  ),
  ...zeros(false, "Debug OomKillDisable ExperimentalBuild BridgeNfIptables BridgeNfIp6tables"),
  ...zeros(0, "ContainersPaused NFd NGoroutines NEventsListener"),
  ...zeros("", "OSVersion HttpProxy HttpsProxy NoProxy Isolation InitBinary"),
  ...zeros([], "DriverStatus Labels SecurityOptions CDISpecDirs"),
  ...zeros({ ID: "", Expected: "" }, "ContainerdCommit RuncCommit InitCommit"),
  GenericResources: null,
  Warnings: null,
  LiveRestoreEnabled: true,
  Driver: "overlay2",
  LoggingDriver: "local",
  CgroupDriver: "cgroupfs",
  Runtimes: { runc: { path: "runc" } },
  DefaultRuntime: "runc",
  Plugins: {
    Volume: ["local"],
    Network: ["bridge", "host", "null"],
    Authorization: null,
    Log: ["local"],
  },
  IndexServerAddress: "https://index.docker.io/v1/",
  RegistryConfig: { IndexConfigs: {}, InsecureRegistryCIDRs: [], Mirrors: null },
  Swarm: {
    ...zeros("", "NodeID NodeAddr Error"),
    LocalNodeState: "inactive",
    ControlAvailable: false,
    RemoteManagers: null,
  },
};
