import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { isUpWith } from "../../state/capabilities/queries.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Catalog } from "./catalog.js";
import { imageTopic } from "./followers.js";
import type { LocalImages } from "./local-images.js";
import { neededImages, pinnedImages } from "./pins.js";
import { pendingPulls } from "./pre-pull.js";
import { sourcesTopic } from "./sources.js";

/** The parts that the replicator depends on. */
export interface ReplicatorOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly machineId: string;
  readonly catalog: Catalog;
  readonly local: Pick<LocalImages, "keep" | "announceFailure">;
  /** Lists the units that may start here at short notice. */
  readonly expected?: () => readonly string[];
  readonly signal: AbortSignal;
  readonly log: Logger;
  readonly now?: () => number;
}

/** Replicas that are fetched at once. A rollout's images do not wait for them. */
const CONCURRENCY = 2;
const RETRY_FIRST_MS = 2_000;
const RETRY_MAX_MS = 300_000;

/** Fetches the images that this machine should hold: its share of the replicas, and its standbys'. */
export class Replicator {
  readonly #options: ReplicatorOptions;
  readonly #now: () => number;
  readonly #fetching = new Set<string>();
  readonly #retries = new Map<string, { readonly pauseMs: number; readonly atMs: number }>();

  constructor(options: ReplicatorOptions) {
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
  }

  /** Starts the fetches that are due. */
  pass(): void {
    const { view, models, machineId } = this.#options;
    const leader = view.engine?.value;
    const isAsked = leader === undefined || isUpWith(view, leader, "successors");
    for (const name of isAsked ? [] : view.rollouts.keys()) {
      for (const { machine, digest, reference, error } of pendingPulls(name, view, models)) {
        if (machine === machineId && error === undefined) this.#fetch(digest, reference);
      }
    }
    const wanted = [...this.#expectedImages(), ...this.#wantedReplicas()];
    for (const digest of this.#retries.keys()) {
      if (!view.records.image.has(digest)) this.#retries.delete(digest);
    }
    for (const digest of wanted) {
      const isDue = this.#now() >= (this.#retries.get(digest)?.atMs ?? 0);
      if (isDue && this.#fetching.size < CONCURRENCY) this.#fetch(digest);
    }
  }

  #expectedImages(): string[] {
    const { view, catalog, machineId, expected } = this.#options;
    const digests = (expected?.() ?? []).flatMap((unit) => [
      ...pinnedImages(view.units.get(unit)?.value.content ?? "").values(),
    ]);
    view.include("expected images", digests.map(sourcesTopic));
    return digests.filter((digest) => {
      const holders = catalog.holders(digest);
      return holders.length > 0 && !holders.includes(machineId);
    });
  }

  #wantedReplicas(): string[] {
    const { view, catalog, machineId } = this.#options;
    const copied = new Set([...view.records.imageCopy.keys()].map((name) => name.split("/")[0]!));
    const wanted = [...copied].filter((digest) => {
      const { missing, candidates } = catalog.replicas(digest);
      return candidates.slice(0, missing).includes(machineId) && catalog.holders(digest).length > 0;
    });
    const untagged = wanted.filter((digest) => catalog.tagsOf(digest).length === 0);
    view.include("replicas", untagged.map(imageTopic));
    if (wanted.length === 0) return [];
    const users = neededImages(view);
    return wanted.filter((digest) => users.has(digest) || catalog.tagsOf(digest).length > 0);
  }

  #fetch(digest: string, reference?: string): void {
    const { local, signal, log } = this.#options;
    if (this.#fetching.has(digest)) return;
    this.#fetching.add(digest);
    void (async () => {
      const task = backgroundTask(log, `copy the image ${digest} to this machine`);
      try {
        await local.keep(digest, { reference, signal });
        this.#retries.delete(digest);
        log.info({ digest }, "image copied to this machine");
        task.succeeded();
      } catch (error) {
        if (signal.aborted) return;
        const last = this.#retries.get(digest)?.pauseMs ?? RETRY_FIRST_MS / 2;
        const pauseMs = Math.min(last * 2, RETRY_MAX_MS);
        this.#retries.set(digest, { pauseMs, atMs: this.#now() + pauseMs });
        task.failed(error);
        // If the store is unavailable too, the next attempt reports it.
        await local.announceFailure(digest, messageOf(error)).catch(() => undefined);
      } finally {
        this.#fetching.delete(digest);
      }
    })();
  }
}
