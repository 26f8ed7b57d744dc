import type { RequestOp } from "@flotilla/kv";
import * as v from "valibot";
import { NodeError } from "../../../errors.js";
import { fields } from "../../../state/kinds/kind.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";

/** Record kinds for the clients that wait for a project. */
export const QUEUE_KINDS = {
  /** By `PROJECT/ID`, where ID is that of the deployment to come. */
  queued: {
    folder: "deployment-queue",
    /** Milliseconds since the epoch, by the clock of the manager that was asked. */
    schema: fields({ beganAt: v.number(), renewedAt: v.number() }),
    writer: "manager",
    followers: "managers",
  },
} as const;

declare module "../../../state/records.js" {
  interface Kinds extends KindsOf<typeof QUEUE_KINDS> {}
}

/** A place is lost if its client does not renew it for this long. */
const EXPIRY_MS = 30_000;
const WAITING_MAX = 100;

/** The clients that wait to deploy a project, in the order in which they began. */
export class DeploymentQueue {
  readonly #options: Pick<FeatureContext, "store" | "keys" | "view">;
  readonly #now: () => number;

  constructor(options: Pick<FeatureContext, "store" | "keys" | "view">, now: () => number) {
    this.#options = options;
    this.#now = now;
  }

  /** Lists the IDs that wait for a project. The first is next. */
  list(project: string): string[] {
    return [...this.#options.view.records.queued]
      .filter(([name, { value }]) => name.startsWith(`${project}/`) && !this.#hasExpired(value))
      .sort(
        ([, a], [, b]) => a.value.beganAt - b.value.beganAt || a.createRevision - b.createRevision,
      )
      .map(([name]) => name.slice(project.length + 1));
  }

  /** Takes a place for a command that began `ageMs` ago, or renews it. */
  async join(project: string, id: string, ageMs: number): Promise<void> {
    const { store, keys, view } = this.#options;
    const name = `${project}/${id}`;
    const known = view.records.queued.get(name)?.value;
    if (known === undefined && this.list(project).length >= WAITING_MAX) {
      const message = `cannot wait for project ${project}: ${WAITING_MAX} commands wait already`;
      throw new NodeError("project-conflict", message, { hint: "try again later" });
    }

    const renewedAt = this.#now();
    const record = encodeRecord("queued", { beganAt: renewedAt - ageMs, ...known, renewedAt });
    const success = [...this.#expired(name), putOp(keys.of("queued", name), record)];
    const { revision } = await store.txn({ compare: [], success });
    await view.reaches(revision);
  }

  /** Gives a place up. */
  async leave(project: string, id: string): Promise<void> {
    const { store, view } = this.#options;
    const { revision } = await store.txn({ compare: [], success: this.deletions(project, id) });
    await view.reaches(revision);
  }

  /** Returns the operations that give a place up. They also delete some that have expired. */
  deletions(project: string, id: string): RequestOp[] {
    const name = `${project}/${id}`;
    return [...this.#expired(name), deleteOp(this.#options.keys.of("queued", name))];
  }

  /** Returns the deletions of up to ten expired places, of any project. */
  #expired(except: string): RequestOp[] {
    const { keys, view } = this.#options;
    return [...view.records.queued]
      .filter(([name, { value }]) => name !== except && this.#hasExpired(value))
      .slice(0, 10)
      .map(([name]) => deleteOp(keys.of("queued", name)));
  }

  /**
   * Tells whether a place was not renewed in time. A time far in the future counts too: it comes
   * from a clock that was set back, and must not block the project.
   */
  #hasExpired({ renewedAt }: { readonly renewedAt: number }): boolean {
    return Math.abs(this.#now() - renewedAt) > EXPIRY_MS;
  }
}
