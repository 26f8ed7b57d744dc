import type { ExecCommand, UnitModel } from "@flotilla/units";
import type { Clock } from "./clock.js";
import type { ImageSettings } from "./container/image-settings.js";
import type { GivenEntry } from "./journal/entry.js";
import type { ServiceControl } from "./local-supervisor.js";
import type { Preparer } from "./preparation/preparer.js";
import type { ProcessExit, ResourceUsage, Runtime, Sandbox } from "./runtime.js";
import type { NamespaceGroups } from "./service/namespace-groups.js";
import type { UnitSettings } from "./settings/unit-settings.js";
import type { SliceControl } from "./slice/limits.js";
import type { HandedConnection } from "./socket/connection.js";
import type { HandedListener } from "./socket/socket-unit.js";
import type { KernelTables } from "./table/kernel-table.js";
import type { ClockWatch } from "./timer/clock-watch.js";
import type { ActiveState, ExecOptions, ServiceResult, UnitSubState } from "./types.js";

/** A usable definition with the text that it came from. */
export interface UnitDefinition {
  readonly model: UnitModel;
  /** What the model does not carry. */
  readonly settings: UnitSettings;
  readonly content: string;
}

/** What every kind of unit needs of the supervisor. */
export interface UnitSurroundings {
  readonly runtime: Runtime;
  readonly clock: Clock;
  /** See `machineEnvironment` of `SupervisorOptions`. */
  readonly machineEnvironment?: Readonly<Record<string, string>> | undefined;
  /** What PassEnvironment= takes from. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Appends to the unit's journal. */
  readonly log: (entry: GivenEntry) => void;
  /** Resolves when the unit's journal has room for more. Undefined if it has room now. */
  readonly roomInLog: () => Promise<void> | undefined;
  readonly onChange: (change: UnitChange) => void;
  /** Called before a command runs that a change of state follows: what it writes comes after the word of that. */
  readonly onBegin: (change: CoarseChange) => void;
  /** RestartSec= is over: a restart job is due. */
  readonly onRestart: () => void;
  /** A job stops the unit, or is about to. */
  readonly willStop: () => boolean;
  /** The unit's end is the first half of a restart that somebody asked for. */
  readonly willStart: () => boolean;
  /** Calls back once when no job is left, of whatever unit. */
  readonly whenNoJobs: (run: () => void) => void;
  /** Called before anything is done about an event, with what to go on from should we be killed. */
  readonly onImage: (image: unknown) => void;
  readonly triggering: Triggering;
  readonly tables: KernelTables;
  readonly groups: NamespaceGroups;
  readonly preparer: Preparer;
  /** The slices that a unit of this definition runs in, outermost first. */
  readonly slicesAround: (definition: UnitDefinition) => readonly SliceControl[];
}

/** What units that start other units need. */
export interface Triggering {
  /** The supervisor's directory, for what has to be known after it. */
  readonly directory: string;
  /** When the supervisor began, by the clock that nobody sets. */
  readonly startedAt: number;
  /** When the machine began, by the same clock. Read once: each look at it gives a slightly other time. */
  readonly bootedAt: number;
  readonly clockWatch: ClockWatch;
  /** From 0 up to 1. */
  readonly random: () => number;
  isLoaded(unit: string): boolean;
  activeOf(unit: string): ActiveState | undefined;
  subOf(unit: string): UnitSubState | undefined;
  hasJob(unit: string): boolean;
  timesOf(unit: string): RestTimes;
  /** The sockets that a service is handed when it starts. */
  listenersOf(service: string): readonly HandedListener[];
  /** Variables that tell a service why it is started. */
  causeOf(service: string): Readonly<Record<string, string>>;
  /** The names of the units that were made of a template for connections. */
  madeOf(template: string): readonly string[];
  /** Makes a unit of a template for a connection, which is closed here when the unit has it. */
  serve(template: string, instance: string, connection: HandedConnection): void;
  /** Called before a service tells that it rests; resolves when what triggers it is ready for that. */
  willRest(service: string): Promise<unknown>;
  /** Asks for a start; `ended` is called when the job is over. False when there can be no job. */
  start(unit: string, by: string, ended: () => void): boolean;
  /** The same for a stop. */
  stop(unit: string, by: string, ended: () => void): boolean;
}

/** When a unit was last started, and when it last came to rest, by the clock that nobody sets. */
export interface RestTimes {
  readonly leftRestAt?: number;
  readonly restedAt?: number;
}

/** What there is to tell of a unit. */
export interface UnitState {
  readonly sub: UnitSubState;
  readonly result: ServiceResult;
  readonly mainPid: number;
  readonly statusText: string;
  /** Of a service that told of an error: its number. */
  readonly statusErrno?: number;
  readonly exit: ProcessExit | undefined;
  readonly restarts: number;
  readonly stateChangedAt: number;
  readonly willRestart: boolean;
  /** Of a service: that of its newest activation. */
  readonly invocationId?: string;
  /** Of a container unit that has been prepared. */
  readonly container?: ImageSettings;
  /** Of a timer: when it elapses next. */
  readonly nextTriggerAt?: number;
}

/**
 * What every kind of unit offers to the supervisor and its job engine. Requests are taken at once
 * and done in time.
 */
export interface ManagedUnit {
  readonly name: string;
  readonly active: ActiveState;
  readonly state: UnitState;
  /** Why it cannot be started now: the job fails, and the unit stays as it is. */
  readonly refusal?: string | undefined;
  /** `accepted` is called just before the request takes effect: changes told earlier are not its own. */
  start(accepted: () => void): void;
  stop(accepted: () => void): void;
  reload(accepted: () => void): void;
  resetFailed(): void;
  /** Counts at once, but for what was begun with the old one: processes, listeners. */
  replace(definition: UnitDefinition): void;
  /** Goes on from the last image of another unit of this name, with the sandbox that it left. */
  adopt(image: unknown, sandbox: Sandbox | undefined): void;
  /** Undefined while nothing runs. */
  usage(): Promise<ResourceUsage | undefined>;
  /** Runs a command beside what runs: see `LocalSupervisor.exec`. Only services can. */
  exec?(command: ExecCommand, options: ExecOptions): Promise<ProcessExit | undefined>;
  /** Only services have it. */
  readonly control?: ServiceControl;
  /** Kills what is left and clears every timer; the unit is of no use afterwards. */
  dispose(): Promise<void>;
  /** Ends without touching what runs; the unit is of no use afterwards. */
  abandon(): Promise<void>;
}

/** From one ActiveState= to another. */
export interface CoarseChange {
  readonly before: ActiveState;
  readonly after: ActiveState;
}

/** A unit's change of state, as the job engine needs it. */
export interface UnitChange extends CoarseChange {
  readonly name: string;
  readonly sub: UnitSubState;
  readonly result: ServiceResult;
  /** The unit starts again by itself, so that nothing else should be done about its end. */
  readonly willRestart: boolean;
  readonly reloadResult: ServiceResult;
  /** It would have started, but too often. */
  readonly startLimitHit?: boolean;
}
