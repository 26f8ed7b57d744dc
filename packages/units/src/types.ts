import type { CgroupLimits } from "@flotilla/runtime-api/limits";
import type { CalendarSpec } from "./calendar/spec.js";
import type { ContainerSection } from "./container/types.js";
import type { VolumePolicy } from "./keys/volume-policy-key.js";
import type { PodSection } from "./pod/types.js";
import type { SecretUse } from "./quadlet/types.js";
import type { IngressRule } from "./values/ingress-rule.js";

export type { DeviceLimits } from "@flotilla/runtime-api/limits";

/** A position: 1-based physical line and column (UTF-16 units), and 0-based offset. */
export interface Position {
  readonly line: number;
  readonly column: number;
  readonly offset: number;
}

/** A range in a file. `end` is exclusive. */
export interface Span {
  readonly start: Position;
  readonly end: Position;
}

/** `error`: the unit is refused; `warning`: a line is ignored or misread; `info`: advice. */
export type Severity = "error" | "warning" | "info";

/** A problem in a unit file. systemd refuses a unit with errors, and tolerates warnings. */
export interface Diagnostic {
  /** Stable, kebab-case: "unknown-key", "bad-value", "missing-exec-start", … */
  readonly code: string;
  readonly severity: Severity;
  readonly message: string;
  /** How to fix the problem. */
  readonly hint?: string;
  /** The corrected text for `span`, if it is unambiguous. Editors offer it as a quick fix. */
  readonly replacement?: string;
  readonly file: string;
  readonly span: Span;
}

/** One `Key=value` with continuation lines joined. */
export interface Assignment {
  readonly section: string;
  readonly key: string;
  /** Joined by systemd's rules, trimmed, unexpanded, quotes kept. */
  readonly value: string;
  readonly keySpan: Span;
  readonly valueSpan: Span;
}

/** The unit type suffixes. */
export const UNIT_TYPES = [
  "service",
  "socket",
  "target",
  "device",
  "mount",
  "automount",
  "swap",
  "timer",
  "path",
  "slice",
  "scope",
] as const;
/** One of {@link UNIT_TYPES}. */
export type UnitType = (typeof UNIT_TYPES)[number];

/** `foo@bar.service`: prefix foo, instance bar, type service. */
export interface UnitName {
  readonly name: string;
  readonly prefix: string;
  readonly type: UnitType;
  /** Undefined for plain names; "" for a template (`foo@.service`). */
  readonly instance?: string;
  readonly isTemplate: boolean;
  readonly isInstance: boolean;
  /** The template of an instance (`foo@.service`), else undefined. */
  readonly template?: string;
}

/** Dependencies by systemd's names; each a list of unit names. */
export interface UnitSection {
  readonly description: string;
  readonly documentation: readonly string[];
  readonly requires: readonly string[];
  readonly requisite: readonly string[];
  readonly wants: readonly string[];
  readonly bindsTo: readonly string[];
  readonly partOf: readonly string[];
  readonly upholds: readonly string[];
  readonly conflicts: readonly string[];
  readonly before: readonly string[];
  readonly after: readonly string[];
  readonly onFailure: readonly string[];
  readonly onSuccess: readonly string[];
  /** Paths whose mounts the unit requires and is ordered after. */
  readonly requiresMountsFor: readonly string[];
  readonly defaultDependencies: boolean;
  /** StartLimitIntervalSec in milliseconds (10 s by default; Infinity possible) and StartLimitBurst (5). */
  readonly startLimitIntervalMs: number;
  readonly startLimitBurst: number;
  /** Condition…= and Assert…=, checked when the unit starts. */
  readonly conditions: readonly Condition[];
}

/** One Condition…= or Assert…= (systemd.unit(5), "Conditions and Asserts"). */
export interface Condition {
  /** The check, such as `PathExists` or `Virtualization`. */
  readonly name: string;
  /** The operand, without the `!` and `|` prefixes. */
  readonly argument: string;
  /** If the check fails, an assertion fails the start and a condition skips it. */
  readonly isAssert: boolean;
  /** `!`: the check is negated. */
  readonly isNegated: boolean;
  /** `|`: at least one of the triggering conditions must be met. */
  readonly isTrigger: boolean;
}

/** One command of an Exec line, unquoted, specifiers expanded, environment not yet. */
export interface ExecCommand {
  readonly path: string;
  readonly argv: readonly string[];
  /** `-`: failure is ignored. */
  readonly ignoreFailure: boolean;
  /** `:`: no environment expansion. */
  readonly noEnvironmentExpansion: boolean;
  /** `+`, `!` or `!!`. */
  readonly privileges: "default" | "full" | "no-setuid" | "ambient";
}

/** When a service counts as started (systemd.service(5), "Type="). */
export type ServiceType =
  "simple" | "exec" | "forking" | "oneshot" | "dbus" | "notify" | "notify-reload" | "idle";

/** The value of Restart=. */
export type RestartPolicy =
  "no" | "on-success" | "on-failure" | "on-abnormal" | "on-watchdog" | "on-abort" | "always";

/** Exit codes and signal names of SuccessExitStatus= and related keys. */
export interface ExitStatusSet {
  readonly codes: readonly number[];
  readonly signals: readonly string[];
}

/** A unit's resource limits (systemd.resource-control(5)). An absent field means no limit. */
export interface ResourceControl extends CgroupLimits {
  /** For a slice: the default for its child units. */
  readonly defaultMemoryMinBytes?: number;
  readonly defaultMemoryLowBytes?: number;
  /** Default `auto`, which allows all devices if `deviceAllow` is absent. */
  readonly devicePolicy?: "closed" | "strict";
  readonly deviceAllow?: readonly DeviceRights[];
  /** Ranges such as `10.0.0.0/8`, or `any`, `localhost`, `link-local` or `multicast`. */
  readonly ipAddressAllow?: readonly string[];
  readonly ipAddressDeny?: readonly string[];
  /** As in `ipv4:tcp:1000-2000`, `udp:any` and `any`. */
  readonly socketBindAllow?: readonly string[];
  readonly socketBindDeny?: readonly string[];
  /** Controllers whose limits are disabled for the unit and its children. */
  readonly disableControllers?: readonly string[];
  /** Controllers delegated with the service's cgroup. If absent, the cgroup is not delegated. */
  readonly delegate?: readonly string[];
}

/** A unit's permissions on a device. */
export interface DeviceRights {
  /** A node in /dev; or `char-` or `block-`, and a number or a pattern for names in /proc/devices. */
  readonly device: string;
  /** A subset of `rwm`: read, write and mknod. */
  readonly rights: string;
}

/** How a unit's processes are stopped (systemd.kill(5)). */
export interface KillControl {
  readonly killMode: "control-group" | "mixed" | "process" | "none";
  readonly killSignal: string;
  readonly finalKillSignal: string;
  readonly watchdogSignal: string;
  readonly sendSigkill: boolean;
  readonly sendSighup: boolean;
}

/** [Slice]. */
export type SliceSection = ResourceControl;

/** [Scope]. Times are milliseconds. */
export interface ScopeSection extends ResourceControl, KillControl {
  readonly runtimeMaxMs: number;
  readonly timeoutStopMs: number;
}

/** Times are milliseconds, Infinity for `infinity`. Paths and words have specifiers expanded. */
export interface ServiceSection extends ResourceControl, KillControl {
  readonly type: ServiceType;
  readonly execCondition: readonly ExecCommand[];
  readonly execStartPre: readonly ExecCommand[];
  readonly execStart: readonly ExecCommand[];
  readonly execStartPost: readonly ExecCommand[];
  readonly execReload: readonly ExecCommand[];
  readonly execStop: readonly ExecCommand[];
  readonly execStopPost: readonly ExecCommand[];
  readonly environment: Readonly<Record<string, string>>;
  readonly environmentFiles: readonly { readonly path: string; readonly optional: boolean }[];
  readonly workingDirectory?: { readonly path: string; readonly optional: boolean };
  readonly rootDirectory?: string;
  readonly user?: string;
  readonly group?: string;
  readonly supplementaryGroups: readonly string[];
  readonly uMask?: number;
  readonly nice?: number;
  readonly restart: RestartPolicy;
  readonly restartMs: number;
  readonly restartPreventExitStatus: ExitStatusSet;
  readonly restartForceExitStatus: ExitStatusSet;
  readonly successExitStatus: ExitStatusSet;
  readonly remainAfterExit: boolean;
  readonly timeoutStartMs: number;
  readonly timeoutStopMs: number;
  readonly runtimeMaxMs: number;
  readonly watchdogMs: number;
  readonly notifyAccess: "none" | "main" | "exec" | "all";
  readonly pidFile?: string;
  readonly standardOutput: string;
  readonly standardError: string;
  readonly syslogIdentifier?: string;
  /** The soft and hard Limit*= values, by name without the prefix, such as "NOFILE". */
  readonly limits: Readonly<Record<string, { readonly soft: number; readonly hard: number }>>;
}

/** A timer trigger: a calendar expression, or a delay after an event. */
export type TimerTrigger =
  | {
      readonly base: "calendar";
      /** As written, specifiers expanded. */
      readonly expression: string;
      readonly calendar: CalendarSpec;
    }
  | {
      readonly base: "active" | "boot" | "startup" | "unit-active" | "unit-inactive";
      readonly afterMs: number;
    };

/** [Timer]. Times are milliseconds. */
export interface TimerSection {
  /** In the order of the file. */
  readonly triggers: readonly TimerTrigger[];
  readonly onClockChange: boolean;
  readonly onTimezoneChange: boolean;
  /** The unit to start: Unit=, or else the service with the same name. */
  readonly unit: string;
  readonly persistent: boolean;
  readonly wakeSystem: boolean;
  readonly remainAfterElapse: boolean;
  readonly accuracyMs: number;
  readonly randomizedDelayMs: number;
  readonly fixedRandomDelay: boolean;
}

/** A path that a path unit watches. */
export interface PathWatch {
  readonly kind: "exists" | "exists-glob" | "changed" | "modified" | "directory-not-empty";
  readonly path: string;
}

/** [Path]. */
export interface PathSection {
  readonly watches: readonly PathWatch[];
  /** The unit to start: Unit=, or else the service with the same name. */
  readonly unit: string;
  readonly makeDirectory: boolean;
  readonly directoryMode: number;
  readonly triggerLimitIntervalMs: number;
  readonly triggerLimitBurst: number;
}

/** An address that a socket unit listens on. */
export interface Listener {
  readonly kind:
    | "stream"
    | "datagram"
    | "sequential-packet"
    | "fifo"
    | "netlink"
    | "special"
    | "message-queue"
    | "usb-function";
  /** As written, specifiers expanded: a port, `address:port`, `/path`, `@abstract`. */
  readonly address: string;
}

/** The [Socket] settings for addresses and activation. Times are milliseconds. */
export interface SocketSection {
  readonly listeners: readonly Listener[];
  readonly accept: boolean;
  /** The service that gets the sockets; with `accept`, its template. */
  readonly service: string;
  readonly backlog: number;
  readonly maxConnections: number;
  readonly socketMode: number;
  readonly directoryMode: number;
  readonly removeOnStop: boolean;
  readonly flushPending: boolean;
  /**
   * The name in LISTEN_FDNAMES: FileDescriptorName=, or else the unit's name (`connection` with
   * Accept=yes).
   */
  readonly fileDescriptorName: string;
  readonly timeoutMs: number;
}

/** [Mount]. */
export interface MountSection {
  readonly what: string;
  readonly where: string;
  readonly type?: string;
  readonly options?: string;
  readonly directoryMode: number;
  readonly lazyUnmount: boolean;
  readonly forceUnmount: boolean;
}

/** [Automount]. */
export interface AutomountSection {
  readonly where: string;
  readonly extraOptions?: string;
  readonly directoryMode: number;
  readonly timeoutIdleMs: number;
}

/** [Swap]. */
export interface SwapSection {
  readonly what: string;
  readonly options?: string;
}

/** [Install], which `systemctl enable` reads. */
export interface InstallSection {
  readonly alias: readonly string[];
  readonly wantedBy: readonly string[];
  readonly requiredBy: readonly string[];
  readonly also: readonly string[];
  readonly defaultInstance?: string;
}

/** fleet's [X-Fleet], legacy `X-Condition…` names folded in; specifiers %n %N %p %i expanded. */
export interface FleetSection {
  readonly machineId?: string;
  /** Key → accepted values: OR within a key, AND over keys. */
  readonly machineMetadata: ReadonlyMap<string, readonly string[]>;
  readonly machineOf: readonly string[];
  /** Go path.Match globs. */
  readonly conflicts: readonly string[];
  readonly replaces?: string;
  readonly global: boolean;
}

/**
 * [X-Flotilla]: Flotilla's extensions. `service` and `port` register the unit for discovery while
 * it runs.
 */
export interface FlotillaSection {
  readonly service?: string;
  readonly port?: number;
  readonly protocol: "tcp" | "udp";
  /** ServiceConfig=: settings to publish with the endpoint. `${HOST}` and `${PORT}` stand for its address. */
  readonly serviceConfig?: Readonly<Record<string, string>>;
  /**
   * The behaviour on a partitioned machine. `keep` leaves the unit running, although it may also be
   * started elsewhere. `stop` stops it before that.
   */
  readonly whenCutOff: "keep" | "stop";
  /**
   * Sticky=. If true, the unit stays on its first machine and waits while that is down. False states
   * that it may move although it has local data.
   */
  readonly sticky?: boolean;
  /** Rebalance=: whether instances that share a machine are spread again automatically. */
  readonly rebalance?: boolean;
  /** Machine=: the names of the only machines that may run the unit. */
  readonly machines?: readonly string[];
  /** `Secret=` and `Config=`; `readSecretReference` interprets an entry. */
  readonly secrets?: readonly SecretUse[];
  readonly configs?: readonly SecretUse[];
  /** `Ingress=`: the host names under which the cluster serves the unit. */
  readonly ingress?: readonly IngressRule[];
  /** `WaitFor=`: conditions that must be met before the cluster starts the unit. */
  readonly waitFor?: readonly StartCondition[];
  /** `Store=`: the name of the keys in the cluster's store that the container may use. */
  readonly store?: string;
  /** `VolumePolicy=`: snapshots, a standby and backups of the unit's volumes. */
  readonly volumePolicies?: readonly VolumePolicy[];
  /** The `Autoscale…=` keys. */
  readonly autoscale?: AutoscaleSettings;
}

/** The autoscaling policy of a template. The cluster has defaults for the absent values. */
export interface AutoscaleSettings {
  readonly min?: number;
  readonly max: number;
  /** The target in percent of `CPU=`, or else of `CPUQuota=`. */
  readonly cpu?: number;
  /** The target in percent of `Memory=`, or else of `MemoryMax=`. */
  readonly memory?: number;
  readonly intervalMs?: number;
  readonly upWindowMs?: number;
  readonly downWindowMs?: number;
}

/** One `WaitFor=` line of [X-Flotilla]. It delays a start, and never stops the unit. */
export interface StartCondition {
  /** A unit, or a template that stands for its instances. */
  readonly unit: string;
  /** `started` and `healthy` need one instance in that state. `completed` needs all. */
  readonly state: "started" | "healthy" | "completed";
  /** The condition is also met if the unit is absent, stopped or has failed. */
  readonly optional: boolean;
}

/** The typed model of a unit. Only the section for the unit's own type is present. */
export interface UnitModel {
  readonly name: UnitName;
  readonly unit: UnitSection;
  readonly install: InstallSection;
  readonly service?: ServiceSection;
  /** Present if the service runs a container image. `service.execStart` is then empty. */
  readonly container?: ContainerSection;
  /** Present if the service holds the namespaces of a pod. `service.execStart` is then empty. */
  readonly pod?: PodSection;
  readonly timer?: TimerSection;
  readonly path?: PathSection;
  readonly socket?: SocketSection;
  readonly mount?: MountSection;
  readonly automount?: AutomountSection;
  readonly swap?: SwapSection;
  readonly slice?: SliceSection;
  readonly scope?: ScopeSection;
  readonly fleet: FleetSection;
  readonly flotilla: FlotillaSection;
}

/**
 * Values of machine specifiers. Name specifiers (%n %N %p %P %i %I %j %J %f) come from the unit
 * name.
 */
export type MachineSpecifiers = Readonly<Partial<Record<string, string>>>;

/** A unit's diagnostics, and its model if systemd would accept it. */
export interface LoadResult {
  /** Undefined when an error makes the unit unusable. */
  readonly unit?: UnitModel;
  readonly diagnostics: readonly Diagnostic[];
}
