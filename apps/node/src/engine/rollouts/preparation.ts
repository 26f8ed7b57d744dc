import type { RolloutRecord, UnitRecord } from "../../state/records.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import { type Cluster, type Refusal, servingMachinesOf } from "../replacements/requests.js";
import type { NextRun, Successors } from "../replacements/successors.js";
import { type RolloutStep, type Turn, wantedHash } from "./next-step.js";

/** Holds a rollout back until the successors of all units that serve are prepared, or refuses it. */
export class RolloutPreparation {
  readonly #successors: Successors;
  readonly #cluster: Cluster;

  constructor(successors: Successors, cluster: Cluster) {
    this.#successors = successors;
    this.#cluster = cluster;
  }

  /** Returns the step if it may go ahead, and otherwise the step to take instead. */
  admit(name: string, rollout: RolloutRecord, step: RolloutStep): RolloutStep {
    if (!isMoving(rollout) || step.type === "turn") return step;
    const preparation = this.#successors.ofUpdate(this.#nextRuns(rollout), {
      limitMs: rollout.strategy.deadlineMs,
      concurrent: () => this.#incomingFiles(),
    });
    if (preparation.type === "ready" || this.#isRepair(name, rollout, step)) return step;
    return preparation.type === "refused" ? this.#refuse(rollout, preparation) : { type: "wait" };
  }

  /** A rollback gives the previous file at once to the units that the new one has taken out of service. */
  #isRepair(name: string, { phase, given }: RolloutRecord, step: RolloutStep): boolean {
    if (phase !== "reverting" || step.type !== "replace") return false;
    const serving = (unit: string): string[] => servingMachinesOf(unit, this.#cluster);
    if (given === undefined) return step.units.some((unit) => serving(unit).length === 0);
    const servingParts = serving(name).map((machine) => partOn(name, machine));
    return step.units.some((part) => !servingParts.includes(part));
  }

  #refuse(rollout: RolloutRecord, { unit, machine, cause, reason }: Refusal): Turn {
    const failure = { cause, unit, ...(machine && { machine }) };
    if (rollout.phase === "reverting") {
      const notes = [rollout.reason, `the rollback stopped: ${reason}`];
      return { type: "turn", phase: "failed", reason: notes.filter(Boolean).join("; "), failure };
    }

    const { hash, units, before, given, extraHash, strategy } = rollout;
    const hashOf = (name: string) => this.#cluster.view.units.get(name)?.value.hash;
    const hashes = [...units.map(hashOf), ...Object.values(given?.files ?? {})];
    if (hashes.includes(hash) || extraHash !== undefined) {
      return { type: "turn", phase: strategy.revert ? "reverting" : "failed", reason, failure };
    }

    // There is nothing to undo. A revert would restart the units whose `before` is a stand-in.
    const isAsBefore = units.every((name) => hashOf(name) === before[name]);
    const phase = strategy.revert && isAsBefore ? "reverted" : "failed";
    return { type: "turn", phase, reason, failure: { ...failure, untouched: true } };
  }

  /** Lists the units with the machines on which they serve, and have yet to get the wanted file. */
  #nextRuns(rollout: RolloutRecord): NextRun[] {
    return rollout.units.flatMap((unit) => {
      const file = wantedFile(rollout, unit);
      if (file === undefined) return [];
      const from = servingMachinesOf(unit, this.#cluster).filter(
        (machine) => fileOn(this.#cluster.view, unit, machine)?.hash !== file.hash,
      );
      return { unit, file, from };
    });
  }

  #incomingFiles(): Map<string, UnitRecord> {
    const moving = [...this.#cluster.view.rollouts.values()].filter(({ value }) => isMoving(value));
    const runs = moving.flatMap(({ value }) => this.#nextRuns(value));
    const serving = runs.filter(({ from }) => from.length > 0);
    return new Map(serving.map(({ unit, file }) => [unit, file]));
  }
}

/** Names one machine's share of a global unit. */
export function partOn(unit: string, machine: string): string {
  return `${unit} on ${machine}`;
}

/** Tells whether a rollout changes units without a further command. */
export function isMoving({ phase }: RolloutRecord): boolean {
  return phase === "running" || phase === "reverting";
}

function wantedFile(rollout: RolloutRecord, unit: string): UnitRecord | undefined {
  const hash = wantedHash(rollout, unit) ?? "";
  const content = rollout.contents[hash];
  return content === undefined ? undefined : { hash, content };
}
