import type { Bytes, Duration, Extensions, Mapping } from "./values.js";

/** A service's `deploy` section. */
export interface Deploy extends Extensions {
  readonly mode?: string;
  readonly replicas?: number;
  readonly labels?: Mapping;
  readonly update_config?: UpdateConfig;
  readonly rollback_config?: UpdateConfig;
  readonly resources: { readonly limits?: Resources; readonly reservations?: Resources };
  readonly restart_policy?: RestartPolicy;
  readonly placement: Placement;
  readonly endpoint_mode?: string;
}

/** How replicas are updated or rolled back. */
export interface UpdateConfig extends Extensions {
  readonly parallelism?: number;
  readonly delay?: Duration;
  readonly failure_action?: string;
  readonly monitor?: Duration;
  readonly max_failure_ratio?: number;
  readonly order?: "start-first" | "stop-first";
}

/** Resource limits or reservations. */
export interface Resources extends Extensions {
  readonly cpus?: number;
  readonly memory?: Bytes;
  readonly pids?: number;
  readonly devices?: readonly DeviceRequest[];
  readonly generic_resources?: readonly Mapping<unknown>[];
}

/** A request for devices such as GPUs. */
export interface DeviceRequest extends Extensions {
  readonly capabilities?: readonly string[];
  readonly driver?: string;
  /** -1 means all. */
  readonly count?: number;
  readonly device_ids?: readonly string[];
  readonly options?: Mapping;
}

/** When and how often a container is restarted. */
export interface RestartPolicy extends Extensions {
  readonly condition?: string;
  readonly delay?: Duration;
  readonly max_attempts?: number;
  readonly window?: Duration;
}

/** The machines that may run a service. */
export interface Placement extends Extensions {
  readonly constraints?: readonly string[];
  readonly preferences?: readonly { readonly spread?: string }[];
  readonly max_replicas_per_node?: number;
}
