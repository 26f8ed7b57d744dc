import type { Deploy, DeviceRequest } from "./deploy.js";
import type { Bytes, Duration, Extensions, Mapping } from "./values.js";

/** A resource limit: one number for both the soft and the hard limit, or each. Absent means 0. */
export type Ulimit = number | { readonly soft?: number; readonly hard?: number };

/** A service in long syntax. `extends`, `env_file` and `label_file` are already applied. */
export interface Service extends Extensions {
  readonly profiles?: readonly string[];
  readonly annotations?: Mapping;
  readonly attach?: boolean;
  readonly build?: Build;
  readonly develop?: Mapping<unknown>;
  readonly blkio_config?: Mapping<unknown>;
  readonly cap_add?: readonly string[];
  readonly cap_drop?: readonly string[];
  readonly cgroup_parent?: string;
  readonly cgroup?: string;
  readonly cpu_count?: number;
  readonly cpu_percent?: number;
  readonly cpu_period?: number;
  readonly cpu_quota?: number;
  readonly cpu_rt_period?: number;
  readonly cpu_rt_runtime?: number;
  readonly cpus?: number;
  readonly cpuset?: string;
  readonly cpu_shares?: number;
  /** `null` keeps the image's command. An empty list clears it. */
  readonly command: readonly string[] | null;
  readonly configs?: readonly FileReference[];
  readonly container_name?: string;
  readonly credential_spec?: Mapping<unknown>;
  /** Includes the dependencies that `links`, `volumes_from` and `service:` values imply. */
  readonly depends_on?: Mapping<Dependency>;
  readonly deploy?: Deploy;
  readonly device_cgroup_rules?: readonly string[];
  readonly devices?: readonly DeviceMapping[];
  readonly dns?: readonly string[];
  readonly dns_opt?: readonly string[];
  readonly dns_search?: readonly string[];
  readonly domainname?: string;
  /** `null` keeps the image's entrypoint. An empty list clears it. */
  readonly entrypoint: readonly string[] | null;
  readonly provider?: Mapping<unknown>;
  /** `null` marks a variable that is listed without a value and is not set. */
  readonly environment?: Mapping<string | null>;
  readonly expose?: readonly string[];
  readonly external_links?: readonly string[];
  /** Sorted `HOST=ADDRESS` entries. */
  readonly extra_hosts?: readonly string[];
  readonly group_add?: readonly string[];
  readonly gpus?: readonly DeviceRequest[];
  readonly hostname?: string;
  readonly healthcheck?: Healthcheck;
  readonly image?: string;
  readonly init?: boolean;
  readonly ipc?: string;
  readonly isolation?: string;
  readonly labels?: Mapping;
  /** The files whose content is already in `labels`. */
  readonly label_file?: readonly string[];
  /** `SERVICE` or `SERVICE:ALIAS` entries. */
  readonly links?: readonly string[];
  readonly logging?: { readonly driver?: string; readonly options?: Mapping };
  readonly mem_limit?: Bytes;
  readonly mem_reservation?: Bytes;
  readonly memswap_limit?: Bytes;
  readonly mem_swappiness?: Bytes;
  readonly mac_address?: string;
  readonly models?: Mapping<unknown>;
  readonly network_mode?: string;
  /** Keys of the project's `networks`. Absent only with `network_mode` or `provider`. */
  readonly networks?: Mapping<ServiceNetwork | null>;
  readonly oom_kill_disable?: boolean;
  readonly oom_score_adj?: number;
  readonly pid?: string;
  readonly pids_limit?: number;
  readonly platform?: string;
  readonly ports?: readonly Port[];
  readonly privileged?: boolean;
  readonly pull_policy?: string;
  readonly pull_refresh_after?: string;
  readonly read_only?: boolean;
  readonly restart?: string;
  readonly runtime?: string;
  readonly scale?: number;
  readonly secrets?: readonly FileReference[];
  readonly security_opt?: readonly string[];
  readonly shm_size?: Bytes;
  readonly stdin_open?: boolean;
  readonly stop_grace_period?: Duration;
  readonly stop_signal?: string;
  readonly storage_opt?: Mapping;
  readonly sysctls?: Mapping;
  /** `PATH` or `PATH:OPTIONS` entries. */
  readonly tmpfs?: readonly string[];
  readonly tty?: boolean;
  readonly ulimits?: Mapping<Ulimit>;
  /** The mask as a number, such as `0o027`. */
  readonly umask?: number;
  readonly use_api_socket?: boolean;
  readonly user?: string;
  readonly userns_mode?: string;
  readonly uts?: string;
  readonly volumes?: readonly Mount[];
  readonly volumes_from?: readonly string[];
  readonly working_dir?: string;
  /** As written. Each is also a service of the project, with `hook` and all that it inherits. */
  readonly pre_start?: readonly PreStartHook[];
  readonly post_start?: readonly Hook[];
  readonly pre_stop?: readonly Hook[];
  /** Present if the service stands for an entry of `jobs`. Without a schedule, its `scale` is 0. */
  readonly triggers?: Triggers;
  /** Present if the service stands for an entry of another's `pre_start`. That one depends on it. */
  readonly hook?: { readonly service: string; readonly index: number };
}

/** The events that start an entry of `jobs`. */
export interface Triggers extends Extensions {
  /** If false, `run` refuses the job. */
  readonly manual?: boolean;
  readonly schedule?: readonly Schedule[];
}

/** A schedule of a job. */
export interface Schedule extends Extensions {
  readonly cron: string;
  /** An IANA name. The default is UTC. */
  readonly timezone?: string;
  /** What follows a time that comes during a run. The default is `forbid`. */
  readonly concurrency?: "forbid" | "queue";
  /** What follows the times that passed during an outage. The default is `one`. */
  readonly missed_fires?: "one" | "skip";
}

/** A container that runs to completion before its service starts. It may have all keys of a container. */
export type PreStartHook = Hook & Partial<Service>;

/** How to build a service's image. */
export interface Build extends Extensions {
  /** An absolute path or a URL. */
  readonly context: string;
  /** Relative to `context`. Absent only with `dockerfile_inline`. */
  readonly dockerfile?: string;
  readonly dockerfile_inline?: string;
  readonly entitlements?: readonly string[];
  /** Arguments that are listed without a value and are not set are left out. */
  readonly args?: Mapping;
  readonly provenance?: string;
  readonly sbom?: string;
  /** `ID` or `ID=PATH` entries. */
  readonly ssh?: readonly string[];
  readonly labels?: Mapping;
  readonly cache_from?: readonly string[];
  readonly cache_to?: readonly string[];
  readonly no_cache?: boolean;
  readonly no_cache_filter?: readonly string[];
  readonly additional_contexts?: Mapping;
  readonly pull?: boolean;
  readonly extra_hosts?: readonly string[];
  readonly isolation?: string;
  readonly network?: string;
  readonly target?: string;
  readonly secrets?: readonly FileReference[];
  readonly shm_size?: Bytes;
  readonly tags?: readonly string[];
  readonly ulimits?: Mapping<Ulimit>;
  readonly platforms?: readonly string[];
  readonly privileged?: boolean;
}

/** An entry of `depends_on`. */
export interface Dependency extends Extensions {
  readonly condition: "service_started" | "service_healthy" | "service_completed_successfully";
  readonly restart?: boolean;
  readonly required: boolean;
}

/** A service's health check. Absent keys keep the image's values. */
export interface Healthcheck extends Extensions {
  /** Starts with `CMD`, `CMD-SHELL` or `NONE`. */
  readonly test?: readonly string[];
  readonly timeout?: Duration;
  readonly interval?: Duration;
  readonly retries?: number;
  readonly start_period?: Duration;
  readonly start_interval?: Duration;
  readonly disable?: boolean;
}

/** A service's settings on one network. */
export interface ServiceNetwork extends Extensions {
  readonly aliases?: readonly string[];
  readonly driver_opts?: Mapping;
  readonly gw_priority?: number;
  readonly interface_name?: string;
  readonly ipv4_address?: string;
  readonly ipv6_address?: string;
  readonly link_local_ips?: readonly string[];
  readonly mac_address?: string;
  readonly priority?: number;
  /** If false, the service's name does not resolve on this network. */
  readonly use_service_name_alias?: boolean;
}

/** A published port. A range of container ports becomes one entry for each port. */
export interface Port extends Extensions {
  readonly name?: string;
  readonly mode: string;
  readonly host_ip?: string;
  readonly target: number;
  /** A port or a range (`8000-8010`). If absent, any free port is used. */
  readonly published?: string;
  readonly protocol: string;
  readonly app_protocol?: string;
}

/** An entry of a service's `volumes`. */
export interface Mount extends Extensions {
  readonly type: "bind" | "volume" | "tmpfs" | "cluster" | "npipe" | "image";
  /** An absolute path for `bind`. A key of the project's `volumes` for `volume`, unless anonymous. */
  readonly source?: string;
  readonly target: string;
  readonly read_only?: boolean;
  readonly consistency?: string;
  readonly bind?: BindOptions;
  readonly volume?: {
    readonly labels?: Mapping;
    readonly nocopy?: boolean;
    readonly subpath?: string;
  };
  readonly tmpfs?: { readonly size?: Bytes; readonly mode?: number };
  readonly image?: { readonly subpath?: string };
}

/** Options of a bind mount. */
export interface BindOptions extends Extensions {
  readonly selinux?: string;
  readonly propagation?: string;
  /** Absent means true. */
  readonly create_host_path?: false;
  readonly recursive?: string;
}

/** A service's use of a secret or config. */
export interface FileReference extends Extensions {
  /** A key of the project's `secrets` or `configs`. */
  readonly source: string;
  /** A path or a file name. A service's secrets default to `/run/secrets/SOURCE`. */
  readonly target?: string;
  readonly uid?: string;
  readonly gid?: string;
  /** Octal digits with a leading zero, such as `"0440"`. */
  readonly mode?: string;
}

/** A host device in the container. */
export interface DeviceMapping extends Extensions {
  readonly source: string;
  readonly target?: string;
  readonly permissions?: string;
}

/** A command that runs at a point in the container's lifecycle. */
export interface Hook extends Extensions {
  readonly command: readonly string[] | null;
  readonly image?: string;
  readonly user?: string;
  readonly privileged?: boolean;
  readonly working_dir?: string;
  readonly environment?: Mapping<string | null>;
  readonly per_replica?: boolean;
}
