import type { SourceFile } from "@flotilla/client";
import { textOf } from "../../../state/records.js";
import { noneUnder } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import type { Sealer } from "../../secrets/index.js";
import type { RevisionLog } from "../revisions/revision-log.js";
import { sourcesPrefix } from "./records.js";

type Cluster = Pick<FeatureContext, "store" | "keys" | "view">;

/**
 * Keeps the files of projects' sources. The files of one source are one value below the private
 * prefix, encrypted with the cluster key. Backups and key rotations cover all such values.
 */
export class SourceStore {
  readonly #cluster: Cluster;
  readonly #sealer: Sealer;
  readonly #revisions: RevisionLog;

  constructor(cluster: Cluster, sealer: Sealer, revisions: RevisionLog) {
    this.#cluster = cluster;
    this.#sealer = sealer;
    this.#revisions = revisions;
  }

  /** Stores the files of a source. Rejects with NodeError if the cluster key is unavailable. */
  async save(project: string, id: string, files: readonly SourceFile[]): Promise<void> {
    const { store, keys } = this.#cluster;
    const key = sourcesPrefix(keys, project) + id;
    const sealed = await this.#sealer.seal(key, Buffer.from(JSON.stringify(files)));
    await store.put(key, sealed);
  }

  /** Returns the files of a source, if they are stored. Rejects with NodeError if it cannot decrypt. */
  async read(project: string, id: string): Promise<SourceFile[] | undefined> {
    const { store, keys } = this.#cluster;
    const key = sourcesPrefix(keys, project) + id;
    const [stored] = (await store.range(key)).kvs;
    if (stored === undefined) return undefined;

    const plain = await this.#sealer.unseal(key, stored.value);
    return JSON.parse(textOf(plain)) as SourceFile[];
  }

  /**
   * Deletes the sources that neither a revision nor the declaration has. `reservedAt` is a store
   * revision at which the caller's deployment had the project. Sources that were saved later stay,
   * because the next deployment may be about to declare them.
   */
  async prune(project: string, reservedAt: number): Promise<void> {
    const { store, keys, view } = this.#cluster;
    if (view.isUnreadable("declaration", project)) return;

    const prefix = sourcesPrefix(keys, project);
    const { key, rangeEnd = key } = noneUnder(prefix);
    const { kvs } = await store.range(key, { rangeEnd, keysOnly: true });
    const candidates = kvs.filter(({ createRevision }) => createRevision <= reservedAt);
    if (candidates.length === 0) return;

    const usedIds = await this.#usedIds(project);
    if (usedIds === undefined) return;
    for (const candidate of candidates) {
      const id = textOf(candidate.key).slice(prefix.length);
      if (!usedIds.has(id)) await store.delete(candidate.key);
    }
  }

  /** Returns the IDs of the sources in use, or undefined if a revision is unreadable. */
  async #usedIds(project: string): Promise<Set<string> | undefined> {
    const { declaration, revisions, unreadable } = await this.#revisions.history(project);
    if (unreadable.length > 0) return undefined;

    const specs = revisions.flatMap(({ spec, requested }) => [
      spec,
      requested.spec,
      requested.statement,
    ]);
    return new Set([declaration.applied, ...specs].flatMap((holder) => holder?.source?.id ?? []));
  }
}
