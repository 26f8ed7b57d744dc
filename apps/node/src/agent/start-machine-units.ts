import { join } from "node:path";
import type { PreparationHook } from "@flotilla/supervisor";
import { isElsewhere } from "../state/ordering/dependencies.js";
import { ClusterView } from "../state/view/cluster-view.js";
import { FirstStarts } from "./health/first-starts.js";
import { startUnitHost } from "./host/unit-host.js";
import { MachineUnits } from "./machine-units.js";
import { readLastState } from "./offline/last-state.js";
import { recoverEarlierRuns } from "./runs/earlier-runs.js";
import { RunLog } from "./runs/run-log.js";
import { HostUnits } from "./starts/host-units.js";
import { PreparationFailures } from "./starts/preparation-failures.js";
import { StartGate } from "./starts/start-gate.js";
import { CreationLog } from "./status/creation-log.js";
import { LoopLog } from "./status/loop-log.js";
import type { MachineUnitsOptions } from "./unit-context.js";

/** The options of {@link startMachineUnits}. */
export interface StartMachineUnitsOptions extends MachineUnitsOptions {
  /** Prepare what units need before they start, in this order. */
  readonly hooks?: readonly PreparationHook[];
  /** Replaces the runtime and the supervisor, as the scale benchmark does. */
  readonly startHost?: typeof startUnitHost;
}

/**
 * Starts the supervisor, which adopts the units that the previous daemon left running, and then the
 * agent, which follows the cluster's schedule. No unit starts before the agent exists.
 */
export async function startMachineUnits(options: StartMachineUnitsOptions): Promise<MachineUnits> {
  const { config, directory, store, keys, view, presence, log } = options;
  const { hooks = [], startHost = startUnitHost } = options;
  const { machineId } = directory;
  let units: MachineUnits | undefined;

  const creations = await CreationLog.open(directory.path, log);
  const loops = await LoopLog.open(directory.path, log);

  // A new run log is filled from the saved view. Read that now, because the daemon soon replaces it.
  const runLog = await RunLog.open(directory.path, log);
  const lastState = runLog.isNew ? await readLastState(directory.path, log) : undefined;

  // Create the parts that the supervisor consults before it starts a unit.
  const startGate = new StartGate();
  const failures = new PreparationFailures();
  const hostUnits = new HostUnits({
    isInCluster: (name) => view.units.has(name),
    onAnswer: () => units?.wake(),
    log,
  });
  const firstStarts = new FirstStarts({
    directory: join(directory.path, "first-starts"),
    view,
    machineId,
    log,
  });

  /** Waits until the agent allows a start, and records it. It is synchronous if nothing must wait. */
  function mayStart(name: string, signal: AbortSignal): boolean | Promise<boolean> {
    const recordIfAllowed = (isAllowed: boolean): boolean | Promise<boolean> => {
      if (!isAllowed) return false;
      const recording = units?.recordStart(name);
      return recording === undefined ? true : recording.then(() => true);
    };
    const answer = startGate.ask(name, signal);
    return typeof answer === "boolean" ? recordIfAllowed(answer) : answer.then(recordIfAllowed);
  }

  const host = await startHost({
    config,
    directory,
    presence,
    isElsewhere: (name) => isElsewhere(name, machineId, view) || hostUnits.isActive(name),
    mayStart,
    hooks: [...hooks.map((hook) => failures.watch(hook)), firstStarts],
    log,
  });

  if (runLog.isNew) {
    const savedView = new ClusterView({ store, keys });
    savedView.showSaved(lastState ?? []);
    await recoverEarlierRuns(runLog, savedView, machineId, host.supervisor);
  }

  units = new MachineUnits(options, {
    host,
    runLog,
    creations,
    loops,
    startGate,
    failures,
    hostUnits,
    firstStarts,
  });
  return units;
}
