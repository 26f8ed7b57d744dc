// The settings of a Compose file, by the keys of the unit files that they are converted to.

const UNIT_KEYS: Readonly<Record<string, readonly string[]>> = {
  annotations: ["Annotation"],
  cap_add: ["AddCapability"],
  cap_drop: ["DropCapability"],
  cgroup: ["Cgroup"],
  command: ["Exec"],
  container_name: ["Description", "ContainerName"],
  cpu_shares: ["CPUWeight"],
  cpus: ["CPUQuota"],
  cpuset: ["AllowedCPUs"],
  depends_on: ["WaitFor"],
  "deploy.mode": ["Global", "Type"],
  "deploy.placement": ["Conflicts", "Spread"],
  "deploy.replicas": ["Replicas"],
  "deploy.resources": ["CPU", "Memory"],
  device_cgroup_rules: ["DeviceRule"],
  devices: ["AddDevice", "Device"],
  dns: ["DNS"],
  dns_opt: ["DNSOption"],
  dns_search: ["DNSSearch"],
  entrypoint: ["Entrypoint"],
  environment: ["Environment"],
  extra_hosts: ["AddHost"],
  group_add: ["GroupAdd"],
  healthcheck: [
    "HealthCmd",
    "HealthInterval",
    "HealthRetries",
    "HealthStartPeriod",
    "HealthStartupInterval",
    "HealthTimeout",
  ],
  hostname: ["HostName"],
  image: ["Image", "Pull"],
  init: ["RunInit"],
  labels: ["Label"],
  links: ["NetworkLink"],
  logging: ["LogDriver", "LogOpt"],
  mem_limit: ["MemoryMax"],
  mem_reservation: ["MemoryLow"],
  memswap_limit: ["MemorySwapMax"],
  network_mode: ["Pod", "ExitPolicy"],
  networks: ["Network", "NetworkAlias"],
  oom_score_adj: ["OOMScoreAdjust"],
  pid: ["Pid"],
  pids_limit: ["TasksMax", "Tasks"],
  ports: ["PublishPort"],
  post_start: ["PostStart", "TimeoutStartSec"],
  pre_stop: ["PreStop"],
  privileged: ["Privileged"],
  read_only: ["ReadOnly"],
  restart: [
    "Restart",
    "RestartMaxDelaySec",
    "RestartSec",
    "RestartSteps",
    "StartLimitBurst",
    "StartLimitIntervalSec",
  ],
  secrets: ["Secret"],
  security_opt: ["NoNewPrivileges", "SeccompProfile"],
  shm_size: ["ShmSize"],
  stdin_open: ["StdinOpen"],
  stop_grace_period: ["StopTimeout"],
  stop_signal: ["StopSignal"],
  sysctls: ["Sysctl"],
  tmpfs: ["Tmpfs"],
  tty: ["Tty"],
  ulimits: ["Ulimit"],
  umask: ["UMask"],
  user: ["User"],
  userns_mode: ["UserNS"],
  volumes: [
    "ExecStartPre",
    "ExecStopPost",
    "Follow",
    "Mount",
    "Populate",
    "Share",
    "Volume",
    "WhenCutOff",
  ],
  working_dir: ["WorkingDir"],
  "x-flotilla.auto-update": ["AutoUpdate"],
  "x-flotilla.autoscale": [
    "AutoscaleCPU",
    "AutoscaleDownWindow",
    "AutoscaleInterval",
    "AutoscaleMax",
    "AutoscaleMemory",
    "AutoscaleMin",
    "AutoscaleUpWindow",
  ],
  "x-flotilla.docker-api": ["DockerApi"],
  "x-flotilla.ingress": ["Ingress"],
  "x-flotilla.rebalance": ["Rebalance"],
  "x-flotilla.schedule": ["OnCalendar"],
  "x-flotilla.sticky": ["Sticky"],
  "x-flotilla.store": ["Store"],

  // Several settings lead to these.
  "mounted files": ["Config"],
  "machine requirements": ["Home", "Machine", "MachineMetadata"],
  "x-flotilla of a volume": ["VolumePolicy"],
};

const COMPOSE_KEYS = new Map(
  Object.entries(UNIT_KEYS).flatMap(([composeKey, unitKeys]) =>
    unitKeys.map((unitKey) => [unitKey, composeKey] as const),
  ),
);

/** Returns the Compose setting behind a key of a generated unit file. Any other text stays as it is. */
export function composeKeyOf(unitKey: string): string {
  return COMPOSE_KEYS.get(unitKey) ?? unitKey;
}

/** Lists the Compose settings behind the keys of a generated unit file, each once: `ports, healthcheck`. */
export function composeKeysText(unitKeys: readonly string[]): string {
  return [...new Set(unitKeys.map(composeKeyOf))].join(", ");
}
