import { setTimeout as delay } from "node:timers/promises";
import { isOneOf, messageOf } from "@flotilla/internal";
import type { PreparationHook, PreparationRequest } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import type { Logger } from "pino";
import { unitStatus } from "../../../agent/host/unit-status.js";
import type { MachineUnits } from "../../../agent/machine-units.js";
import { NodeError } from "../../../errors.js";
import { errorText } from "../../../job-error.js";
import { nextToStop } from "../../../state/ordering/stop-order.js";
import { mayHaveContainers, parseUnit } from "../../../state/units/unit-models.js";
import { isBatchOrOneOff } from "../jobs.js";
import { requireWhole } from "./marks.js";

/** Selects units. */
export type UnitFilter = (model: UnitModel) => boolean;

/** Units that are kept stopped. */
export interface StoppedWriters extends Disposable {
  /** The units that were stopped. */
  readonly units: readonly string[];
  /** When the first was asked to stop, on the clock of `performance.now`. */
  readonly since: number;
}

const POLL_MS = 50;
/** How long a job may keep a backup waiting, and how long a service may take to stop. */
const WAIT_MS = 10 * 60_000;

/**
 * Keeps units stopped for a while. Such a unit is restarted, and its start waits in this hook, which
 * must follow all hooks that may wait. Nothing records the unit as stopped, so no crash can leave it that way.
 */
export class WriterStops implements PreparationHook {
  readonly name: string = "backups";
  readonly #blocks = new Set<{ readonly matches: UnitFilter; readonly reason: string }>();
  /** The units that are past this hook. A unit stays in the state `preparing` until it has a process. */
  readonly #admitted = new Set<string>();
  readonly #log: Logger;
  #units: MachineUnits | undefined;

  constructor(log: Logger) {
    this.#log = log;
  }

  start(units: MachineUnits): void {
    this.#units = units;
  }

  applies(model: UnitModel): boolean {
    return (model.pod ?? model.container) !== undefined;
  }

  /** Delays a unit's start while it is blocked, or while a path that it mounts is half restored. */
  async prepare(request: PreparationRequest): Promise<undefined> {
    const { name, model, signal, progress, filesOnly } = request;

    // It waits instead of failing: a failed unit would stay down, or start elsewhere without its data.
    let shown: string | undefined;
    while (true) {
      const restoreProblem = await findInterruptedRestore(model);
      const block = [...this.#blocks].find(({ matches }) => matches(model));
      const reason = block?.reason ?? restoreProblem;
      if (reason === undefined) break;

      if (reason !== shown) progress(`waiting: ${reason}`);
      shown = reason;
      await delay(POLL_MS, undefined, { signal });
    }
    if (!filesOnly) this.#admitted.add(name);
  }

  async adopt({ name }: PreparationRequest): Promise<undefined> {
    this.#admitted.add(name);
  }

  async release(name: string): Promise<void> {
    this.#admitted.delete(name);
  }

  /** Returns the matching units that have processes, or are about to. */
  running(matches: UnitFilter): UnitModel[] {
    const { supervisor } = this.#units!;
    return supervisor.list().flatMap(({ name, active, sub }) => {
      if (active === "inactive" || active === "failed") return [];
      if (sub === "preparing" && !this.#admitted.has(name)) return [];
      const content = supervisor.content(name) ?? "";
      const model = mayHaveContainers(content) && parseUnit(name, content).model;
      // With RemainAfterExit=, such as a one-off container that was not removed, it stays active.
      const hasExited = sub === "exited" && model && model.pod === undefined;
      return model && !hasExited && matches(model) ? [model] : [];
    });
  }

  /** Resolves once each matching unit that is past the hook has its process, which can then be frozen. */
  spawned(matches: UnitFilter, signal: AbortSignal): Promise<void> {
    const { supervisor } = this.#units!;
    const isSpawning = ({ name }: UnitModel): boolean => {
      const { sub = "", mainPid } = unitStatus(supervisor, name.name) ?? {};
      return mainPid === 0 && isOneOf(sub, ["preparing", "condition", "start-pre", "start"]);
    };
    return this.#untilNone(() => this.running(matches).filter(isSpawning), signal);
  }

  /** Resolves once the cluster knows the present state of this machine's units. */
  published(): Promise<void> {
    return this.#units!.published();
  }

  /** Keeps the matching units from starting until the result is disposed of. */
  block(matches: UnitFilter, reason: string): Disposable {
    const own = { matches, reason };
    this.#blocks.add(own);
    return { [Symbol.dispose]: () => void this.#blocks.delete(own) };
  }

  /** Stops the matching units in order, until the result is disposed of. Jobs are left to finish first. */
  async stop(
    matches: UnitFilter,
    signal: AbortSignal,
    reason = "its data is being backed up or restored",
  ): Promise<StoppedWriters> {
    await this.#untilNone(() => this.running(matches).filter(isBatchOrOneOff), signal);

    // Each restart stops a unit, whose start then waits for the block to end.
    const since = performance.now();
    const block = this.block(matches, reason);
    const restarted = new Set<string>();
    try {
      await this.#untilNone(() => {
        const running = this.running(matches);
        for (const model of nextToStop(
          running.filter((candidate) => !isBatchOrOneOff(candidate)),
        )) {
          const unit = model.name.name;
          if (restarted.has(unit)) continue;
          restarted.add(unit);
          this.#units!.restart(unit).catch((error: unknown) => {
            this.#log.warn({ unit, reason: messageOf(error) }, "cannot stop a writer");
          });
        }
        return running;
      }, signal);
    } catch (error) {
      block[Symbol.dispose]();
      throw error;
    }
    return { units: [...restarted], since, ...block };
  }

  /** Polls until `list` is empty. Throws after {@link WAIT_MS}. */
  async #untilNone(list: () => readonly UnitModel[], signal: AbortSignal): Promise<void> {
    const deadline = performance.now() + WAIT_MS;
    for (;;) {
      await delay(POLL_MS, undefined, { signal });
      const [first] = list();
      if (first === undefined) return;
      if (performance.now() < deadline) continue;
      throw new NodeError("failed", `${first.name.name} is still running`, {
        hint: "give its volume snapshots, or choose another time",
      });
    }
  }
}

/** Returns an error's text if a unit mounts a path of the machine whose restore was interrupted. */
async function findInterruptedRestore(model: UnitModel): Promise<string | undefined> {
  const { binds = [] } = model.pod ?? model.container ?? {};
  try {
    await Promise.all(binds.map(({ source }) => requireWhole(source)));
    return undefined;
  } catch (error) {
    return errorText(error);
  }
}
