import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { nested, transactions } from "../../state/writes/guarded-writes.js";
import { REQUEST_BYTES } from "../../store/node-store.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import { type CommitContext, commit } from "../commit.js";
import type { Controller } from "../engine.js";
import { stateDeletions } from "./mark-down.js";

/** The parts of the daemon that {@link LeftoverStates} uses. */
export interface LeftoverStatesOptions extends CommitContext {
  readonly view: ClusterView;
  readonly models: UnitModels;
  /** Returns the machines that have lost their lease and do not answer at all. */
  readonly silentMachines: () => readonly string[];
}

/**
 * Deletes the states that outlast a dead machine's record. A new daemon registers before it adopts its
 * units. If the machine fails in between, their states still have the handover's long lease, and no other
 * machine may take them.
 *
 * The states stay if the host still answers, because its units then run until that lease ends. So do those
 * of units that must not run twice, because the machine may only be partitioned.
 */
export class LeftoverStates implements Controller {
  readonly #options: LeftoverStatesOptions;
  #cleared: ReadonlySet<string> = new Set();

  constructor(options: LeftoverStatesOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<undefined> {
    const { store, silentMachines } = this.#options;
    const silent = silentMachines();
    const writes = silent.flatMap((id) =>
      this.#cleared.has(id) ? [] : stateDeletions(this.#options, id),
    );
    for (const part of transactions(writes, REQUEST_BYTES, txnOpsMax(store))) {
      const { succeeded } = await commit(this.#options, leadership, { success: nested(part) });
      if (!succeeded) return;
    }
    this.#cleared = new Set(silent);
  }
}
