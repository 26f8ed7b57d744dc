import { commit } from "../../engine/commit.js";
import type { Controller } from "../../engine/engine.js";
import { deleteOp } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";

/** An invitation lasts this long, unless its machine joins. */
const INVITATION_MS = 3_600_000;
/** A removed machine keeps its path this long, so that it learns of its removal and stops its units. */
const REMOVAL_MS = 20_000;

type Kind = "underlayLink" | "underlayKey";

/** Deletes the underlay's records of removed machines and expired invitations, and then unused keys. */
export class UnderlayController implements Controller {
  readonly #context: Pick<FeatureContext, "store" | "keys" | "view">;
  readonly #now: () => number;
  /** When this leader first saw each machine removed. */
  readonly #removedAt = new Map<string, number>();

  /** `now` returns milliseconds since the epoch. */
  constructor(
    context: Pick<FeatureContext, "store" | "keys" | "view">,
    now: () => number = Date.now,
  ) {
    this.#context = context;
    this.#now = now;
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, keys } = this.#context;
    if (!view.canReadAll("member", "underlayLink")) return undefined;
    let waitMs = Infinity;
    for (const kind of ["underlayLink", "underlayKey"] as const) {
      for (const id of [...view.records[kind].keys()]) {
        const leftMs = this.#timeLeft(kind, id);
        if (leftMs > 0) {
          waitMs = Math.min(waitMs, leftMs);
          continue;
        }
        const compare = [view.lookup("member", id).unchanged, ...view.noneNewer("underlayLink")];
        await commit(this.#context, leadership, {
          compare,
          success: [deleteOp(keys.of(kind, id))],
        });
        this.#removedAt.delete(id);
      }
    }
    return waitMs === Infinity ? undefined : waitMs;
  }

  #timeLeft(kind: Kind, id: string): number {
    const { member, underlayLink } = this.#context.view.records;
    const now = this.#now();
    if (underlayLink.size === 0) return 0;
    const record = member.get(id)?.value;
    if (record?.removed) return this.#removedAt.getOrInsert(id, now) + REMOVAL_MS - now;
    if (kind === "underlayKey" || record?.distant) return Infinity;
    // The machine has joined without the underlay.
    if (record !== undefined) return 0;
    return (underlayLink.get(id)?.value.invitedAt ?? now) + INVITATION_MS - now;
  }
}
