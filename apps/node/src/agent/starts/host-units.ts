import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { promisify } from "node:util";
import { isValidUnitName, NEEDS, namedBy, type UnitModel } from "@flotilla/units";
import { BUILTIN_TARGETS } from "@flotilla/units/internal";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";

/** A unit starts only on an answer that is at most this old, in milliseconds. */
const FRESH_MS = 1_000;
/** Interval between queries while no unit waits, in milliseconds. */
const IDLE_MS = 10_000;
const TIMEOUT_MS = 5_000;

/** Options of {@link HostUnits}. */
export interface HostUnitsOptions {
  /** A unit of the cluster hides the host's unit of the same name. */
  readonly isInCluster: (unit: string) => boolean;
  /** Called after each query. */
  readonly onAnswer: () => void;
  readonly log: Logger;
}

/**
 * Follows the units of the host's own systemd that this machine's units depend on, such as
 * `docker.service`. It only reads their state, and does nothing on a host without systemd.
 */
export class HostUnits {
  /** Increases whenever a host unit becomes active, so that refused starts are retried. */
  activations = 0;
  readonly #options: HostUnitsOptions;
  /** The test of sd_booted(3). */
  readonly #hasSystemd = existsSync("/run/systemd/system");
  #states: ReadonlyMap<string, HostUnitState> = new Map();
  #answeredAt = Number.NEGATIVE_INFINITY;
  #isQuerying = false;

  constructor(options: HostUnitsOptions) {
    this.#options = options;
  }

  /** Whether a unit on this machine names one of the host's, whose changes only a query can show. */
  get isInUse(): boolean {
    return this.#states.size > 0 || this.#isQuerying;
  }

  isActive(unit: string): boolean {
    return this.#stateOf(unit) === "active";
  }

  /** The host units that a unit requires or is ordered after, and that are still starting. */
  starting(model: UnitModel): readonly string[] {
    return this.#namedBy(model).filter((unit) => this.#stateOf(unit) === "starting");
  }

  /**
   * Queries the host units that `models` name, unless the last answer is recent enough. Returns whether it
   * is. `isUrgent` means that a unit is about to start.
   */
  refresh(models: () => readonly UnitModel[], isUrgent: boolean): boolean {
    if (!this.#hasSystemd) return true;
    const age = performance.now() - this.#answeredAt;
    if (!isUrgent && age < IDLE_MS) return true;
    const names = [...new Set(models().flatMap((model) => this.#namedBy(model)))];
    if (names.length === 0) {
      this.#states = new Map();
      this.#answeredAt = performance.now();
      return true;
    }
    if (age < FRESH_MS && names.every((name) => this.#states.has(name))) return true;
    if (!this.#isQuerying) void this.#query(names);
    return false;
  }

  #stateOf(unit: string): HostUnitState | undefined {
    return this.#options.isInCluster(unit) ? undefined : this.#states.get(unit);
  }

  #namedBy(model: UnitModel): string[] {
    if (!this.#hasSystemd) return [];
    return [...namedBy(model, NEEDS), ...model.unit.after].filter(
      (unit) =>
        !BUILTIN_TARGETS.has(unit) &&
        !this.#options.isInCluster(unit) &&
        isValidUnitName(unit) &&
        !unit.includes("@."),
    );
  }

  async #query(names: readonly string[]): Promise<void> {
    const { log, onAnswer } = this.#options;
    this.#isQuerying = true;
    let found: readonly HostUnitState[] = [];
    const task = backgroundTask(log, "read the state of the host's systemd units");
    try {
      found = await systemctlShow(names);
      task.succeeded();
    } catch (error) {
      task.failed(error);
    }
    // After a failure, the last known states remain.
    const before = this.#states;
    this.#states = new Map(
      names.map((name, at) => [name, found[at] ?? before.get(name) ?? "down"]),
    );
    if (names.some((name) => this.isActive(name) && before.get(name) !== "active"))
      this.activations++;
    this.#answeredAt = performance.now();
    this.#isQuerying = false;
    onAnswer();
  }
}

type HostUnitState = "active" | "starting" | "down";

/** Returns the states in the order of `names`. A name may be an alias, so the output cannot be matched by ID. */
async function systemctlShow(names: readonly string[]): Promise<HostUnitState[]> {
  const args = ["--system", "show", "--property=ActiveState,Job", "--", ...names];
  const { stdout } = await promisify(execFile)("systemctl", args, { timeout: TIMEOUT_MS });
  const blocks = stdout.trim().split("\n\n");
  if (blocks.length !== names.length) {
    throw new Error(`systemctl reported ${blocks.length} of ${names.length} units`);
  }
  return blocks.map((block) => {
    if (/^ActiveState=(active|reloading|refreshing)$/m.test(block)) return "active";
    return /^(ActiveState=activating|Job=[1-9]\d*)$/m.test(block) ? "starting" : "down";
  });
}
