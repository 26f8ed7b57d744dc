import type { Availability } from "./machines.js";
import type { PoolMachineState } from "./pools.js";
import type { RolloutInfo } from "./rollouts.js";
import type { AutoscaleDecision } from "./scaling.js";
import type { DesiredState } from "./units.js";
import type { Failover } from "./volumes.js";

/** The fields that all events share. */
export interface EventBase {
  /** The store revision of the change. The events of one revision are delivered atomically. */
  readonly revision: number;
  /**
   * When the change happened, in milliseconds since the epoch. Absent if no manager recorded it,
   * for example because it precedes an upgrade.
   */
  readonly time?: number;
}

/** A unit file was created, changed or removed. */
export interface UnitFileEvent extends EventBase {
  readonly type: "unit-created" | "unit-changed" | "unit-removed";
  readonly unit: string;
}

/** A unit's desired state changed. */
export interface UnitWantedEvent extends EventBase {
  readonly type: "unit-wanted";
  readonly unit: string;
  readonly desired: DesiredState;
}

/** The engine scheduled a unit to a machine, or unscheduled it. */
export interface UnitPlacedEvent extends EventBase {
  readonly type: "unit-scheduled" | "unit-unscheduled";
  readonly unit: string;
  readonly machine: string;
  /** The reason for the placement. */
  readonly reason?: string;
}

/** A unit's state on a machine changed. */
export interface UnitStateEvent extends EventBase {
  readonly type: "unit-state";
  readonly unit: string;
  readonly machine: string;
  readonly load: string;
  readonly active: string;
  readonly sub: string;
  /** Present if the unit has health checks. */
  readonly health?: "starting" | "healthy" | "unready" | "unhealthy";
}

/** A unit was unloaded from a machine. */
export interface UnitGoneEvent extends EventBase {
  readonly type: "unit-gone";
  readonly unit: string;
  readonly machine: string;
}

/** A machine joined the cluster, updated its record, or left. */
export interface MachineEvent extends EventBase {
  readonly type: "machine-joined" | "machine-changed" | "machine-left";
  readonly machine: string;
  readonly name: string;
}

/** A machine was cordoned, began draining or became active again. */
export interface AvailabilityEvent extends EventBase {
  readonly type: "machine-availability";
  readonly machine: string;
  readonly availability: Availability;
}

/** A rolling update started or made progress. */
export interface RolloutEvent extends EventBase {
  readonly type: "rollout";
  readonly unit: string;
  readonly phase: RolloutInfo["phase"];
  readonly reason: string;
}

/** A decision about the count of an autoscaled template. */
export interface AutoscaleEvent extends EventBase, Omit<AutoscaleDecision, "at"> {
  readonly type: "autoscale";
  /** The template. */
  readonly unit: string;
}

/** A machine pool changed, made a decision about a machine, or has a problem. */
export interface PoolEvent extends EventBase {
  readonly type: "pool";
  readonly pool: string;
  readonly reason: string;
  /** The machine that the decision is about, and its new state. */
  readonly machineName?: string;
  readonly state?: PoolMachineState | "gone";
}

/** A machine took a floating address, or no longer holds it. */
export interface IngressAddressEvent extends EventBase {
  readonly type: "ingress-address";
  readonly address: string;
  readonly machine: string;
  readonly held: boolean;
}

/** A volume with a standby has failed over or moved, or has another standby. */
export interface VolumeEvent extends EventBase {
  readonly type: "volume";
  readonly volume: string;
  readonly change: "failover" | "move" | "standby";
  /** The volume's machine and that of its standby, after the change. */
  readonly machineName: string;
  readonly standbyName?: string;
  readonly failover?: Failover;
}

/** The engine has a new leader, or none. */
export interface EngineEvent extends EventBase {
  readonly type: "engine";
  readonly machine?: string;
}

/**
 * Marks the end of past events. A client that lists the state now and keeps reading the stream
 * misses no change.
 */
export interface ReadyEvent extends EventBase {
  readonly type: "ready";
}

/** A change in the cluster. */
export type ClusterEvent =
  | UnitFileEvent
  | UnitWantedEvent
  | UnitPlacedEvent
  | UnitStateEvent
  | UnitGoneEvent
  | MachineEvent
  | AvailabilityEvent
  | RolloutEvent
  | AutoscaleEvent
  | PoolEvent
  | IngressAddressEvent
  | VolumeEvent
  | EngineEvent
  | ReadyEvent;

/** Selects events. */
export interface EventsQuery {
  /**
   * Resume after this revision, like `Last-Event-ID`. Returns 410 `compacted` if those events are
   * no longer available.
   */
  readonly after?: number;
  /** Include the events of this many past revisions, as far as they are available. Default: 0. */
  readonly back?: number;
  /** Keep streaming new events. Default: true. */
  readonly follow?: boolean;
  /** Return only the events of this unit. */
  readonly unit?: string;
  /** Return only the events of the machine with this full ID. */
  readonly machine?: string;
}
