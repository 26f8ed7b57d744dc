import type { KeyValue } from "@flotilla/kv";
import type { LocalSupervisor } from "@flotilla/supervisor";
import type { Logger } from "pino";
import type { DataDirectory } from "../config/data-directory.js";
import type { Config } from "../config/options.js";
import type { RegistryKeys } from "../state/keys.js";
import type { ClusterPlanner } from "../state/placement/cluster-planner.js";
import type { StateRecord } from "../state/records.js";
import type { UnitModels } from "../state/units/unit-models.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import type { FirstStarts } from "./health/first-starts.js";
import type { UnitFiles } from "./host/unit-files.js";
import type { UnitHost } from "./host/unit-host.js";
import type { MachinePresence } from "./presence/machine-presence.js";
import type { LoadedUnit } from "./reconcile/unit-worker.js";
import type { RunLog } from "./runs/run-log.js";
import type { HostUnits } from "./starts/host-units.js";
import type { PreparationFailures } from "./starts/preparation-failures.js";
import type { StartGate } from "./starts/start-gate.js";
import type { CreationLog } from "./status/creation-log.js";
import type { LoopLog } from "./status/loop-log.js";
import type { AheadHook } from "./stops/prepare-ahead.js";
import type { ProxyDrain } from "./traffic/leaving-units.js";

/** The parts of the daemon that `MachineUnits` uses. */
export interface MachineUnitsOptions {
  readonly config: Config;
  readonly directory: DataDirectory;
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
  /** Registered, unless the view is a saved one. Adopted units run under its lease. */
  readonly presence: MachinePresence;
  /** Prepare a start while the unit's old run still serves. */
  readonly aheadHooks?: readonly AheadHook[];
  /** The proxies besides ingress that must drop a unit before it stops. */
  readonly proxyDrains?: readonly ProxyDrain[];
  /** Saves the view on disk. A unit with data stops only afterwards, because its data may then move. */
  readonly saveState?: () => Promise<void>;
  /** Tells the cluster of data that a unit has written lately, before a planned stop. It never rejects. */
  readonly recordData?: (unit: string) => Promise<void>;
  readonly log: Logger;
}

/** The running supervisor, and the parts that had to exist before it. */
export interface Supervision {
  readonly host: UnitHost;
  readonly runLog: RunLog;
  readonly creations: CreationLog;
  readonly loops: LoopLog;
  readonly startGate: StartGate;
  readonly failures: PreparationFailures;
  readonly hostUnits: HostUnits;
  readonly firstStarts: FirstStarts;
}

/** The dependencies that the components of `MachineUnits` share. */
export interface UnitContext extends MachineUnitsOptions, Supervision {
  readonly machineId: string;
  readonly supervisor: LocalSupervisor;
  readonly files: UnitFiles;
  /** Returns the file and the launch with which the agent has loaded a unit. */
  readonly loadedUnit: (name: string) => LoadedUnit | undefined;
}

/** Returns the state that the cluster has of a unit on this machine. */
export function publishedState(context: UnitContext, name: string): StateRecord | undefined {
  return context.view.states.get(name)?.get(context.machineId)?.value;
}
