import { sleep } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { UnitRecord } from "../../state/records.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import { managersKnowSuccessors } from "../../state/rollouts/successors.js";
import { launchOf } from "../../state/runs/launch.js";
import { AwaitedSuccessors } from "./awaited-successors.js";
import { MOVE_PREPARATION_MS, type SuccessorRequest, servingMachinesOf } from "./requests.js";
import { type NextRun, Successors, type SuccessorsOptions } from "./successors.js";

/** The dependencies of {@link FileReplacements}. */
export interface FileReplacementsOptions extends SuccessorsOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
}

/** How often a file that fits nowhere is checked again. */
const ROOM_CHECK_MS = 250;

/** Prepares the files that requests give to running units without a rollout, on any manager. */
export class FileReplacements {
  readonly #options: FileReplacementsOptions;

  constructor(options: FileReplacementsOptions) {
    this.#options = options;
  }

  /** Calls `write` once the unit's successors are ready. Throws NodeError if one is refused. */
  async whenPrepared<T>(
    unit: string,
    file: UnitRecord,
    signal: AbortSignal,
    write: () => Promise<T>,
  ): Promise<T> {
    const run = { unit, file, from: this.#interruptedMachines(unit, file) };
    if (run.from.length === 0) return write();

    const successors = new AwaitedSuccessors(this.#options);
    try {
      await this.#prepare(run, successors, signal);
      return await write();
    } catch (error) {
      await successors.withdrawExcept([]);
      throw error;
    }
  }

  /** Lists the machines on which a unit serves with another file. */
  #interruptedMachines(unit: string, file: UnitRecord): string[] {
    const { view } = this.#options;
    if (launchOf(view, unit) === undefined) return [];
    return servingMachinesOf(unit, this.#options).filter(
      (machine) => fileOn(view, unit, machine)?.hash !== file.hash,
    );
  }

  async #prepare(run: NextRun, successors: AwaitedSuccessors, signal: AbortSignal): Promise<void> {
    const requests = await this.#requestsFor(run, signal);
    // Only a leader that knows the records deletes them.
    if (!managersKnowSuccessors(this.#options.view)) return;
    await successors.prepare(requests, signal);

    const [refusal] = successors.refusals;
    if (refusal !== undefined) throw unprepared(refusal.reason);
    // A concurrent request may have written the same file.
    const isNeeded = this.#interruptedMachines(run.unit, run.file).length > 0;
    if (isNeeded && !successors.areReady(requests)) {
      const cause = "its machine has not answered, or another operation has taken over";
      throw unprepared(`${run.unit} was not prepared: ${cause}`);
    }
  }

  /** Finds the next machines, and waits briefly for room, which the same command may be freeing. */
  async #requestsFor(run: NextRun, signal: AbortSignal): Promise<SuccessorRequest[]> {
    const planner = new Successors(this.#options);
    for (;;) {
      const preparation = planner.ofUpdate([run], {
        cause: "replace",
        limitMs: MOVE_PREPARATION_MS,
      });
      const requests = [...planner.takeRequests().values()];
      if (requests.length > 0 || preparation.type === "ready") return requests;
      if (preparation.type === "refused") throw unprepared(preparation.reason);
      await sleep(ROOM_CHECK_MS, signal);
      signal.throwIfAborted();
    }
  }
}

function unprepared(message: string): NodeError {
  return new NodeError("unit-differs", message, {
    reason: "unprepared",
    hint: "it keeps running with its present file; fix that, or stop the unit first",
  });
}
