import type { RequestOp } from "@flotilla/kv";
import { commit } from "../../../engine/commit.js";
import { nested, transactions } from "../../../state/writes/guarded-writes.js";
import { unchanged } from "../../../state/writes/registry.js";
import { REQUEST_BYTES } from "../../../store/node-store.js";
import { txnOpsMax } from "../../../store/txn-limit.js";
import { adoptTags } from "../../images/index.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import type { DeploymentRecord } from "../records.js";
import type { DeploymentControllerOptions } from "./options.js";
import type { Outcome } from "./step-run.js";

/** The writes of a step, and their conditions. */
type Writes = Pick<Extract<Outcome, { type: "next" }>, "writes" | "compare">;

type Options = Pick<DeploymentControllerOptions, "store" | "keys" | "view" | "deployments">;

/** Stores the progress of deployments, for as long as one leader's term lasts. */
export class ProgressWriter {
  readonly #options: Options;
  readonly #leadership: number;

  constructor(options: Options, leadership: number) {
    this.#options = options;
    this.#leadership = leadership;
  }

  /**
   * Changes a deployment's record, together with a step's writes. Resolves to undefined if the record
   * has changed meanwhile, a condition has failed, or another machine leads.
   */
  async write(
    stored: StoredDeployment,
    change: Partial<DeploymentRecord>,
    { writes = [], compare = [] }: Writes = {},
  ): Promise<StoredDeployment | undefined> {
    const { store, deployments } = this.#options;
    const { key, modRevision } = stored;
    const record = { ...stored.record, ...change };

    const guarded = writes.map((success) => ({ compare: [], success }));
    // Only hundreds of replicas need several transactions. Repeating the earlier ones is harmless.
    const parts = transactions(guarded, REQUEST_BYTES / 4, txnOpsMax(store)).map(nested);
    const last: RequestOp[] = [...(parts.pop() ?? []), deployments.putOp(key, record)];

    let revision = 0;
    for (const success of [...parts, last]) {
      const write = { compare: [unchanged(key, modRevision), ...compare], success };
      const result = await commit(this.#options, this.#leadership, write);
      if (!result.succeeded) return undefined;
      revision = result.revision;
    }
    return { ...stored, record, modRevision: revision };
  }

  /** Like `write`, and makes the staged images the project's own. */
  writeWithImages(
    stored: StoredDeployment,
    change: Partial<DeploymentRecord>,
    { writes = [], compare = [] }: Writes = {},
  ): Promise<StoredDeployment | undefined> {
    const { staged = {}, ...record } = stored.record;
    const tags = adoptTags(this.#options, stored.project, staged).map((write) => [write]);
    const all = { writes: [...tags, ...writes], compare };
    return this.write({ ...stored, record }, change, all);
  }
}
