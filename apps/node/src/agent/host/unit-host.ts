import { INGRESS_UNIT } from "@flotilla/client/internal";
import { createRuntime, type LocalRuntime } from "@flotilla/container";
import {
  createSupervisor,
  type LocalSupervisor,
  type SupervisorOptions,
} from "@flotilla/supervisor";
import type { Logger } from "pino";
import { libraryTasks } from "../../background-task.js";
import type { DataDirectory } from "../../config/data-directory.js";
import type { Config } from "../../config/options.js";
import { ownOomScore, workloadOomScore } from "../../oom-score.js";
import type { MachinePresence } from "../presence/machine-presence.js";
import type { Launched } from "../reconcile/unit-worker.js";
import { RuntimeWarnings } from "../status/runtime-warnings.js";
import { coreosVariables } from "./coreos-variables.js";

/**
 * If flotillad is gone, units are stopped this fraction of the TTL before the lease expires, so
 * that even a busy machine finishes before others may start them.
 */
const MARGIN = 1 / 6;
/** A handover's lease lasts 60 s whatever the TTL, so the margin of a long TTL would leave nothing of it. */
const DETACH_MARGIN_MS_MAX = 10_000;
const LAUNCHED = "launched ";
const STARTED = "started ";

/** Records the launch that each unit was started for, for the next flotillad. */
export interface LaunchMemory {
  /** Returns the launch that the previous flotillad recorded. */
  get(unit: string): Launched | undefined;
  /** Passing undefined deletes the entry. */
  set(unit: string, launched: Launched | undefined): void;
}

/** Deadlines at which the helper kills single units, even if flotillad hangs or has exited. */
export type UnitFences = Pick<LocalRuntime, "canFence" | "fence" | "fenced" | "inheritedFence">;

/** The supervisor and runtime for this machine's units. */
export interface UnitHost {
  readonly supervisor: LocalSupervisor;
  readonly launches: LaunchMemory;
  readonly fences: UnitFences;
  readonly warnings?: RuntimeWarnings;
  /** Sets whether a unit keeps running if flotillad dies and the lease expires. */
  setSurvivor(unit: string, survives: boolean): void;
  /** Stops the units and shuts down. */
  shutdown(): Promise<void>;
  /**
   * Shuts down, but leaves the units running for `ms` milliseconds for the next flotillad to adopt.
   */
  detach(ms: number): Promise<void>;
}

/**
 * Starts the runtime and the supervisor, which adopt the units left running by an earlier flotillad
 * of this data directory. Only survivors outlive the machine's lease. Each renewal extends the
 * deadline until which the other units wait for a new flotillad if this one is killed.
 */
export async function startUnitHost(options: {
  readonly config: Config;
  readonly directory: DataDirectory;
  readonly presence: MachinePresence;
  /** A unit counts as active without being loaded: it is another machine's, or the host's systemd runs it. */
  readonly isElsewhere: (unit: string) => boolean;
  readonly mayStart: NonNullable<SupervisorOptions["mayStart"]>;
  readonly hooks?: SupervisorOptions["hooks"];
  readonly log: Logger;
}): Promise<UnitHost> {
  const { config, directory, presence, isElsewhere, mayStart, log } = options;
  const margin = (): number => presence.ttlSeconds * 1_000 * MARGIN;
  const bound = (): number => Math.max(1, presence.validMs - margin());
  const socket = config["docker-engine"];
  const warnings: RuntimeWarnings = new RuntimeWarnings({
    get: (key) => runtime.remains?.notes.get(key),
    set: (key, text) => runtime.note?.(key, text),
  });
  const runtime = await createRuntime({
    directory: directory.runtime,
    cgroupParent: `flotilla/${directory.machineId}`,
    oci: config["oci-runtime"],
    adoptMs: bound(),
    dockerEngine: socket === "off" ? undefined : { socket, owner: directory.machineId },
    oomScoreAdjust: (unit) => (unit === INGRESS_UNIT ? ownOomScore() : workloadOomScore()),
    onWarning({ sandbox, pid, step, message }) {
      log.warn({ unit: sandbox, pid, step, reason: message }, "a unit setting was not applied");
      warnings.add(sandbox, message);
    },
  });
  runtime.hold(bound());
  const stopExtending = presence.onBeat(() => runtime.hold(bound()));
  const left = runtime.remains?.notes;
  const supervisor = await createSupervisor({
    runtime,
    directory: directory.units,
    environment: process.env,
    machineEnvironment: coreosVariables(config["public-ip"], process.env),
    specifiers: { m: directory.machineId, H: config.name, l: config.name },
    activeUnits: { has: isElsewhere },
    onTaskOutcome: libraryTasks(log),
    mayStart,
    hooks: [...(options.hooks ?? []), warnings],
  });
  return {
    supervisor,
    warnings,
    launches: {
      get(unit) {
        const launch = left?.get(`${LAUNCHED}${unit}`);
        const known: Partial<Launched> = JSON.parse(left?.get(`${STARTED}${unit}`) ?? "{}");
        if (launch === undefined) return undefined;
        // A helper outlives updates, and may hold only the first note.
        return known.launch === launch ? { ...known, launch } : { launch, started: "done" };
      },
      set(unit, launched) {
        runtime.note?.(`${STARTED}${unit}`, launched ? JSON.stringify(launched) : "");
        runtime.note?.(`${LAUNCHED}${unit}`, launched?.launch ?? "");
      },
    },
    fences: runtime,
    setSurvivor: (unit, survives) => runtime.setSurvivor(unit, survives),
    async shutdown() {
      // The lease is still renewed meanwhile, so units get their full stop timeout.
      await supervisor.shutdown().finally(stopExtending);
    },
    async detach(ms) {
      stopExtending();
      runtime.hold(Math.max(0, ms - Math.min(margin(), DETACH_MARGIN_MS_MAX)));
      await supervisor.detach();
    },
  };
}
