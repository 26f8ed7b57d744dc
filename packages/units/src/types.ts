import type { CalendarSpec } from "./calendar/spec.js";
import type { ContainerSection } from "./container/types.js";
import type { SecretUse } from "./quadlet/types.js";
import type { IngressRule } from "./values/ingress-rule.js";

/** Where in a text: 1-based physical line and column (UTF-16 units), 0-based offset. */
export interface Position {
  readonly line: number;
  readonly column: number;
  readonly offset: number;
}

/** A stretch of a file; `end` is behind its last character. */
export interface Span {
  readonly start: Position;
  readonly end: Position;
}

/** `error`: the unit is refused; `warning`: a line is ignored or misread; `info`: advice. */
export type Severity = "error" | "warning" | "info";

/** Something to tell about a unit file. Errors make systemd refuse the unit; warnings are ignored by it. */
export interface Diagnostic {
  /** Stable, kebab-case: "unknown-key", "bad-value", "missing-exec-start", … */
  readonly code: string;
  readonly severity: Severity;
  readonly message: string;
  /** How to mend it. */
  readonly hint?: string;
  /** What should stand at `span` instead, where that is clear: editors offer it. */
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

/** What names of units end in, behind the last dot. */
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
  /** Paths: the unit needs what is mounted there or above, and starts after it. */
  readonly requiresMountsFor: readonly string[];
  readonly defaultDependencies: boolean;
  /** StartLimitIntervalSec in milliseconds (10 s by default; Infinity possible) and StartLimitBurst (5). */
  readonly startLimitIntervalMs: number;
  readonly startLimitBurst: number;
  /** Condition…= and Assert…=: what must hold when the unit starts. */
  readonly conditions: readonly Condition[];
}

/** One Condition…= or Assert…= (systemd.unit(5), "Conditions and Asserts"). */
export interface Condition {
  /** What is looked at: `PathExists`, `Virtualization`, … */
  readonly name: string;
  /** The operand, without its marks. */
  readonly argument: string;
  /** Assert…=: the start fails where it does not hold; else it is skipped. */
  readonly isAssert: boolean;
  /** `!`: it must not hold. */
  readonly isNegated: boolean;
  /** `|`: of all that have it one is enough. */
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
  | "simple"
  | "exec"
  | "forking"
  | "oneshot"
  | "dbus"
  | "notify"
  | "notify-reload"
  | "idle";

/** After which ends a service is started again. */
export type RestartPolicy =
  | "no"
  | "on-success"
  | "on-failure"
  | "on-abnormal"
  | "on-watchdog"
  | "on-abort"
  | "always";

/** Exit codes and signal names of SuccessExitStatus= and its kin. */
export interface ExitStatusSet {
  readonly codes: readonly number[];
  readonly signals: readonly string[];
}

/** What the processes of a unit may take together (systemd.resource-control(5)); absent: no limit. */
export interface ResourceControl {
  /** Percent of one CPU (CPUQuota=50% → 50). */
  readonly cpuQuotaPercent?: number;
  /** The time in which the quota is counted. */
  readonly cpuQuotaPeriodMs?: number;
  /** 0 for `idle`. Not whole where it comes from CPUShares=. */
  readonly cpuWeight?: number;
  /** Numbers and ranges: `0-3,7`. */
  readonly allowedCpus?: string;
  readonly allowedMemoryNodes?: string;
  /** Memory that is never taken away; Infinity: all that they have. */
  readonly memoryMinBytes?: number;
  /** Memory that is taken away only where nobody has any without such a claim. */
  readonly memoryLowBytes?: number;
  /** Above it processes are slowed down and made to give memory back. */
  readonly memoryHighBytes?: number;
  readonly memoryMaxBytes?: number;
  readonly memorySwapMaxBytes?: number;
  /** Of a slice: what units below it have that do not say. */
  readonly defaultMemoryMinBytes?: number;
  readonly defaultMemoryLowBytes?: number;
  readonly tasksMax?: number;
  /** 1 to 10000, 100 where none is asked for. */
  readonly ioWeight?: number;
  readonly ioDevices?: readonly DeviceLimits[];
  /** Absent: `auto`, which allows all devices where `deviceAllow` is absent. */
  readonly devicePolicy?: "closed" | "strict";
  readonly deviceAllow?: readonly DeviceRights[];
  /** Ranges such as `10.0.0.0/8`, or names of some: `any`, `localhost`, `link-local`, `multicast`. */
  readonly ipAddressAllow?: readonly string[];
  readonly ipAddressDeny?: readonly string[];
  /** As in `ipv4:tcp:1000-2000`, `udp:any` and `any`. */
  readonly socketBindAllow?: readonly string[];
  readonly socketBindDeny?: readonly string[];
  /** Controllers whose limits do not count for the unit, nor for those in it. */
  readonly disableControllers?: readonly string[];
  /** Controllers that are handed over to a service with its cgroup; absent: it is not to make cgroups. */
  readonly delegate?: readonly string[];
}

/** What a unit may do with a device. */
export interface DeviceRights {
  /** A node in /dev; or `char-` or `block-`, and a number or a pattern for names in /proc/devices. */
  readonly device: string;
  /** Some of `rwm`: to read, to write, to make nodes. */
  readonly rights: string;
}

/** What a unit may take of a block device. */
export interface DeviceLimits {
  /** Its node, or a file that is on it. */
  readonly path: string;
  readonly weight?: number;
  /** A second. */
  readonly readBytesMax?: number;
  readonly writeBytesMax?: number;
  readonly readsMax?: number;
  readonly writesMax?: number;
  /** Others are slowed down where this unit waits longer. */
  readonly latencyTargetMs?: number;
}

/** How the processes of a unit are ended (systemd.kill(5)). */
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
  /** LimitNOFILE= and its kin: soft and hard, by upper-case name without the prefix ("NOFILE"). */
  readonly limits: Readonly<Record<string, { readonly soft: number; readonly hard: number }>>;
}

/** When a timer elapses: at calendar times, or a while after something happened. */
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
  /** The unit that it starts: the service of its own name unless Unit= says otherwise. */
  readonly unit: string;
  readonly persistent: boolean;
  readonly wakeSystem: boolean;
  readonly remainAfterElapse: boolean;
  readonly accuracyMs: number;
  readonly randomizedDelayMs: number;
  readonly fixedRandomDelay: boolean;
}

/** What a path unit waits for. */
export interface PathWatch {
  readonly kind: "exists" | "exists-glob" | "changed" | "modified" | "directory-not-empty";
  readonly path: string;
}

/** [Path]. */
export interface PathSection {
  readonly watches: readonly PathWatch[];
  /** The unit that it starts: the service of its own name unless Unit= says otherwise. */
  readonly unit: string;
  readonly makeDirectory: boolean;
  readonly directoryMode: number;
  readonly triggerLimitIntervalMs: number;
  readonly triggerLimitBurst: number;
}

/** Something that a socket unit listens on. */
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

/** [Socket], as far as it decides on what is listened on and for whom. Times are milliseconds. */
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
   * By which the service finds it: the unit's name unless FileDescriptorName= says otherwise, and
   * `connection` where each connection has a service of its own.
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

/** What `systemctl enable` does with a unit. */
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

/** [X-Flotilla]: what fleet lacked. `service` and `port` register the unit in discovery while it runs. */
export interface FlotillaSection {
  readonly service?: string;
  readonly port?: number;
  readonly protocol: "tcp" | "udp";
  /** ServiceConfig=: settings to publish with the endpoint. `${HOST}` and `${PORT}` stand for its address. */
  readonly serviceConfig?: Readonly<Record<string, string>>;
  /**
   * What becomes of the unit on a machine that the cluster no longer hears: it goes on, though it may be
   * started elsewhere, or it ends before that.
   */
  readonly whenCutOff: "keep" | "stop";
  /**
   * Sticky=. If true, the unit stays on its first machine and waits while that is down. False states
   * that it may move although it has local data.
   */
  readonly sticky?: boolean;
  /** Machine=: the names of the only machines that may run the unit. */
  readonly machines?: readonly string[];
  /** `Secret=` and `Config=`; `readSecretReference` interprets an entry. */
  readonly secrets?: readonly SecretUse[];
  readonly configs?: readonly SecretUse[];
  /** `Ingress=`: the host names under which the cluster serves the unit. */
  readonly ingress?: readonly IngressRule[];
  /** `WaitFor=`: conditions that must be met before the cluster starts the unit. */
  readonly waitFor?: readonly StartCondition[];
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

/** A unit with everything typed; the section of its type is there for units of that type only. */
export interface UnitModel {
  readonly name: UnitName;
  readonly unit: UnitSection;
  readonly install: InstallSection;
  readonly service?: ServiceSection;
  /** Present if the service runs a container image. `service.execStart` is then empty. */
  readonly container?: ContainerSection;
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

/** Values of specifiers that the machine decides; those of the name (%n %N %p %P %i %I %j %J %f) come from the name. */
export type MachineSpecifiers = Readonly<Partial<Record<string, string>>>;

/** A unit's model, where systemd takes it, and all that is wrong. */
export interface LoadResult {
  /** Undefined when an error makes the unit unusable. */
  readonly unit?: UnitModel;
  readonly diagnostics: readonly Diagnostic[];
}
