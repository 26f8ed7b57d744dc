import type { Logger } from "pino";
import type { Controller } from "../../../engine/engine.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { type Catalog, hasProjectTag } from "../catalog.js";
import type { CatalogWriter } from "../catalog-writer.js";
import { historicImages, neededImages } from "../pins.js";
import { digestsOfProjects } from "../project-tags.js";
import type { SignatureStore } from "../trust/signature-store.js";
import { isUnderPressure } from "./disk-level.js";

/** The parts that {@link UnusedImages} depends on. */
export interface UnusedImagesOptions {
  readonly view: ClusterView;
  readonly catalog: Pick<Catalog, "holders">;
  readonly writer: Pick<CatalogWriter, "removeUnused">;
  readonly signatures: Pick<SignatureStore, "sweep">;
  readonly log: Logger;
  /** A monotonic clock in milliseconds. */
  readonly now?: () => number;
}

/** How long an unused image or a surplus copy is kept if there is enough space. */
export const KEEP_MS: number = 24 * 3_600_000;
/** Under disk pressure: the time for a deployment that has just resolved the image to store its unit. */
export const SETTLE_MS = 5_000;
/** Under disk pressure: the time for a user to tag or run an image that was stored without a tag. */
const NEW_IMAGE_MS = 600_000;
/** A pass reads every unit, so it does not follow every change. */
const INTERVAL_MS = 1_000;
/** Removals in one pass, which the leader's other work waits for. */
const REMOVALS_MAX = 20;

interface Seen {
  /** Every new use rewrites the image's record. */
  readonly revision: number;
  readonly sinceMs: number;
  /** It has never had a tag or a user. */
  readonly isNew: boolean;
}

/**
 * Removes images that have no tag and no claim from the cluster; the machines then delete their
 * copies. Ages are in memory, so a wrong clock cannot shorten them and a new leader only acts later.
 */
export class UnusedImages implements Controller {
  readonly #options: UnusedImagesOptions;
  #seen = new Map<string, Seen>();
  #leadership: number | undefined;
  #nextMs = 0;

  constructor(options: UnusedImagesOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, writer, signatures, log, now = () => performance.now() } = this.#options;
    const time = now();
    if (time < this.#nextMs) return this.#nextMs - time;
    this.#nextMs = time + INTERVAL_MS;
    const isFirst = leadership !== this.#leadership;
    this.#leadership = leadership;
    if (isFirst) this.#seen.clear();
    if (view.records.image.size === 0 || !view.canReadAll()) return undefined;
    const due = this.#due(time, isFirst).slice(0, REMOVALS_MAX);
    for (const [digest, revision] of due) {
      if (view.records.image.get(digest)?.modRevision !== revision) continue;
      if (await writer.removeUnused(digest)) log.info({ digest }, "removed an unused image");
    }
    if (due.length > 0) await signatures.sweep();
    return undefined;
  }

  /** Updates the ages, and returns the digests to remove with the revisions of their records. */
  #due(time: number, isFirst: boolean): [digest: string, revision: number][] {
    const { view, catalog } = this.#options;
    const { image, imageTag } = view.records;
    const tagged = [...imageTag.values()].map(({ value }) => value.digest);
    const used = new Set([...tagged, ...digestsOfProjects(view), ...neededImages(view).keys()]);
    const seen = new Map<string, Seen>();
    const due: [string, number][] = [];
    let inHistory: ReadonlySet<string> | undefined;
    for (const [digest, { modRevision: revision, value }] of image) {
      const known = this.#seen.get(digest);
      if (used.has(digest) || hasProjectTag(value)) {
        // The age starts when the image is first seen unused.
        seen.set(digest, { revision: 0, sinceMs: time, isNew: false });
        continue;
      }
      const sinceMs = known?.revision === revision ? known.sinceMs : time;
      const isNew = known?.isNew ?? !isFirst;
      seen.set(digest, { revision, sinceMs, isNew });
      const ageMs = time - sinceMs;
      if (ageMs < (isNew ? NEW_IMAGE_MS : SETTLE_MS)) continue;
      const holders = catalog.holders(digest).map((id) => view.machines.get(id)?.value);
      if (holders.some(isUnderPressure)) due.push([digest, revision]);
      else if (ageMs >= KEEP_MS) {
        inHistory ??= historicImages(view);
        if (!inHistory.has(digest)) due.push([digest, revision]);
      }
    }
    this.#seen = seen;
    return due;
  }
}
