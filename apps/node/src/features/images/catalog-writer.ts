import type { Compare, KeyValue, RequestOp } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import { JobError } from "../../job-error.js";
import { claimFence, claimsOn, describeHolders, isWeak } from "../../state/data/claims.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { refuseUnreadable } from "../../state/view/unreadable.js";
import { deleteOp, isThere, putOp, touchOp, unchanged } from "../../state/writes/registry.js";
import type { Catalog, FoundImage } from "./catalog.js";
import type { ImageSummary } from "./jobs.js";
import { historicImages, neededImages } from "./pins.js";
import { explicitValue, forgetImage, forgetProjectTags, setProjectTags } from "./project-tags.js";
import { displayName } from "./references.js";

/** The most tags that one operation can give an image. They must fit in one transaction. */
export const TAGS_MAX = 100;
const ATTEMPTS = 5;
/** Projects that pull or build one image at once all write its record, and one wins each round. */
const TAG_ATTEMPTS = 32;

/** The store and its view. */
export interface CatalogWriterOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly catalog: Catalog;
}

/** The records that a removal deleted. */
export interface Removed {
  readonly untagged: string[];
  readonly deleted: string[];
}

/**
 * Changes the cluster's images and tags. Only managers can. Every new use of an image rewrites its
 * record or the claims' fence, and a removal requires both to be unchanged, so the two cannot cross.
 */
export class CatalogWriter {
  readonly #options: CatalogWriterOptions;

  constructor(options: CatalogWriterOptions) {
    this.#options = options;
  }

  /** Waits until the view has every change to images, tags and copies that preceded this call. */
  async catchUp(): Promise<void> {
    const { store, keys, view } = this.#options;
    const newest = { prefix: true, sortTarget: "mod", sortOrder: "descend", limit: 1 } as const;
    const { kvs, count, revision } = await store.range(`${keys.prefix}image`, newest);
    await view.reaches(kvs[0]?.modRevision ?? 0);
    const { image, imageTag, imageCopy } = view.records;
    // Waiting for a revision outside the view is slow, so do it only if a deletion may be missing.
    if (image.size + imageTag.size + imageCopy.size !== count) await view.reaches(revision);
  }

  /**
   * Records an image and points the tags at it. With `project`, no other project follows them. With
   * `isStaged`, that project does not either.
   */
  async add(
    image: ImageSummary,
    tags: readonly string[],
    cached = false,
    project?: string,
    isStaged = false,
  ): Promise<void> {
    if (tags.length > TAGS_MAX) {
      throw new NodeError("bad-request", `cannot add more than ${TAGS_MAX} tags at once`);
    }
    const { keys, view } = this.#options;
    const { digest, platforms, size, createdAt, origin, resolvedBy, buildKey } = image;
    const record = {
      ...view.records.image.get(digest)?.value,
      platforms: [...platforms],
      size,
      ...(createdAt === undefined ? {} : { createdAt }),
      ...(origin === undefined ? {} : { origin }),
      ...(resolvedBy === undefined ? {} : { resolvedBy }),
      ...(buildKey === undefined ? {} : { buildKey }),
    };
    const put = putOp(keys.of("image", digest), encodeRecord("image", record));
    await this.#write(
      [],
      [put, ...[...new Set(tags)].map((tag) => this.#tag(tag, digest, cached, project))],
    );
    if (project !== undefined && !isStaged) await this.setProjectTags(project, tags, digest);
  }

  /** Marks a recorded image as used just now, and optionally tags it. Throws `not-found`. */
  async use(digest: string, tag?: string, project?: string, isStaged = false): Promise<void> {
    const tags = tag === undefined ? [] : [this.#tag(tag, digest, false, project)];
    if (tag && project && !isStaged)
      tags.push(...setProjectTags(this.#options.keys, project, { [tag]: digest }));
    await this.#touch(digest, tags);
  }

  /** Makes a name stand for an image in one project, which need not exist yet. Throws `not-found`. */
  async tagInProject(digest: string, name: string, project: string): Promise<void> {
    const key = this.#options.keys.of("projectTag", `${project}/${name}`);
    const own = putOp(key, encodeRecord("projectTag", { digest, kept: true }));
    // A name with a digest can stand for another image only within the project.
    const shared = name.includes("@") ? [] : [this.#tag(name, digest, false, project)];
    await this.#touch(digest, [...shared, own]);
  }

  /** Records that a loaded image is a build. Throws `not-found`. */
  async markBuilt(digest: string): Promise<void> {
    const { keys, view } = this.#options;
    const key = keys.of("image", digest);
    for (let attempt = 0; attempt < TAG_ATTEMPTS; attempt++) {
      const known = view.records.image.get(digest);
      if (known === undefined) break;
      const put = putOp(key, encodeRecord("image", { ...known.value, builtElsewhere: true }));
      if (await this.#write([unchanged(key, known.modRevision)], [put])) return;
    }
    throw new NodeError("not-found", `image ${displayName(digest)} has just been removed`);
  }

  async #touch(digest: string, tags: readonly RequestOp[]): Promise<void> {
    const key = this.#options.keys.of("image", digest);
    if (await this.#write([isThere(key)], [touchOp(key), ...tags])) return;
    throw new NodeError("not-found", `image ${displayName(digest)} has just been removed`);
  }

  /**
   * Moves tags that only one project sees to an image, which it may then use. Without a digest, it
   * removes them. Throws `not-found`.
   */
  async moveProjectTags(
    project: string,
    tags: readonly string[],
    to: string | undefined,
  ): Promise<void> {
    const { keys, view } = this.#options;
    for (let attempt = 0; attempt < TAG_ATTEMPTS; attempt++) {
      if (attempt > 0) await view.refresh();
      if (to !== undefined && !view.records.image.has(to)) {
        throw new NodeError("not-found", `image ${displayName(to)} has just been removed`);
      }
      const compare: Compare[] = [];
      const success: RequestOp[] = [];
      for (const [digest, { value, modRevision }] of view.records.image) {
        const { projects = [] } = value;
        const had = projects.find(({ name }) => name === project)?.tags ?? [];
        const kept = had.filter((tag) => !tags.includes(tag));
        if (digest !== to && kept.length === had.length) continue;
        const own = {
          name: project,
          tags: digest === to ? [...new Set([...kept, ...tags])] : kept,
        };
        if (own.tags.length > TAGS_MAX) {
          throw new NodeError("bad-request", `an image cannot have more than ${TAGS_MAX} tags`);
        }
        const others = projects.filter(({ name }) => name !== project);
        const key = keys.of("image", digest);
        compare.push(unchanged(key, modRevision));
        success.push(putOp(key, encodeRecord("image", { ...value, projects: [...others, own] })));
      }
      if (success.length === 0 || (await this.#write(compare, success))) return;
    }
    throw new NodeError("failed", "cannot move the tags: too many concurrent changes");
  }

  /** Sets a project's own digest for these tags. Without a digest, it follows the cluster's tags. */
  async setProjectTags(
    project: string,
    tags: readonly string[],
    digest: string | undefined,
  ): Promise<void> {
    const { keys } = this.#options;
    const writes = [...new Set(tags)].flatMap((tag) =>
      digest === undefined
        ? deleteOp(keys.of("projectTag", `${project}/${tag}`))
        : setProjectTags(keys, project, { [tag]: digest }),
    );
    if (writes.length > 0) await this.#write([], writes);
  }

  /** Forgets which images a project has built, pulled or tagged. */
  async forgetProject(project: string): Promise<void> {
    const { keys, view } = this.#options;
    await this.#write([], [forgetProjectTags(keys, project)]);
    for (const digest of [...view.records.image.keys()]) {
      for (let attempt = 0; ; attempt++) {
        const known = view.records.image.get(digest);
        if (!known?.value.projects?.some(({ name }) => name === project)) break;
        if (attempt === TAG_ATTEMPTS) {
          throw new NodeError("failed", "cannot remove the tags: too many concurrent changes");
        }
        const projects = known.value.projects.filter(({ name }) => name !== project);
        const key = keys.of("image", digest);
        const record = encodeRecord("image", { ...known.value, projects });
        await this.#write([unchanged(key, known.modRevision)], [putOp(key, record)]);
      }
    }
  }

  /** Removes a tag and keeps its image. */
  async untag(digest: string, tag: string): Promise<void> {
    if ((await this.#delete({ digest, tag })) !== undefined) return;
    throw new NodeError("failed", `cannot remove ${displayName(tag)}: it has just changed`);
  }

  /** Removes a tag, and the image with its last tag or if it is named by digest. Throws `in-use`. */
  async remove(name: string): Promise<Removed> {
    const { catalog, view } = this.#options;
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      await view.refresh();
      const found = catalog.find(name);
      const isLast = found.tag === undefined || catalog.tagsOf(found.digest).length === 1;
      const claims = claimsOn(view, `image:${found.digest}`).filter((claim) => !isWeak(claim));
      if (isLast && claims[0] !== undefined) {
        const message = `cannot remove ${name}: it is in use by ${describeHolders(claims)}`;
        throw new JobError("in-use", message, claims[0].hint);
      }
      const removed = await this.#delete(isLast ? { digest: found.digest } : found);
      if (removed !== undefined) return removed;
    }
    throw new NodeError("failed", `cannot remove ${name}: too many concurrent changes`);
  }

  /** Removes the images that neither a unit nor a rollback needs and, unless `all` is set, that have no tag. */
  async prune(all: boolean): Promise<Removed> {
    const { catalog, view, keys } = this.#options;
    await view.refresh();
    refuseUnreadable(view.unreadableRecords()[0]?.key);
    const result: Removed = { untagged: [], deleted: [] };
    for (const digest of [...view.records.image.keys()]) {
      const isKept = (): boolean =>
        !view.records.image.has(digest) ||
        (!all && catalog.isTagged(digest)) ||
        neededImages(view).has(digest) ||
        historicImages(view).has(digest);
      let removed: Removed | undefined;
      for (let attempt = 0; attempt < ATTEMPTS && !removed && !isKept(); attempt++) {
        removed = await this.#delete({ digest });
      }
      result.untagged.push(...(removed?.untagged ?? []));
      result.deleted.push(...(removed?.deleted ?? []));
    }
    // A machine that is gone cannot delete its own records.
    const users = neededImages(view);
    for (const name of [...view.records.imageCopy.keys()]) {
      const [digest = "", machine = ""] = name.split("/");
      const owners = [view.lookup("machine", machine), view.lookup("image", digest)];
      if (owners.some(({ type }) => type !== "absent") || users.has(digest)) continue;
      const compare = owners.map((owner) => owner.unchanged);
      await this.#write(compare, [deleteOp(keys.of("imageCopy", name))]);
    }
    return result;
  }

  /** Removes an image that the view shows with no tag and no user. Returns false if it has changed. */
  async removeUnused(digest: string): Promise<boolean> {
    const { catalog, view } = this.#options;
    if (!view.canReadAll()) return false;
    if (catalog.isTagged(digest) || neededImages(view).has(digest)) return false;
    return (await this.#delete({ digest })) !== undefined;
  }

  /** Deletes one tag, or else the image and all its tags. Returns undefined if they changed. */
  async #delete({ digest, tag }: FoundImage): Promise<Removed | undefined> {
    const { catalog, view, keys } = this.#options;
    const { image, imageTag } = view.records;
    const untagged = tag === undefined ? catalog.tagsOf(digest) : [tag];
    if (untagged.length > TAGS_MAX) {
      throw new NodeError("bad-request", `${displayName(digest)} has more than ${TAGS_MAX} tags`, {
        hint: "remove some of them by name first",
      });
    }
    const key = keys.of("image", digest);
    const compare = [
      unchanged(key, image.get(digest)?.modRevision ?? 0),
      ...untagged.map((each) =>
        unchanged(keys.of("imageTag", each), imageTag.get(each)?.modRevision ?? 0),
      ),
    ];
    const success = untagged.map((each) => deleteOp(keys.of("imageTag", each)));
    success.push(tag === undefined ? deleteOp(key) : touchOp(key));
    if (tag === undefined) {
      const fence = claimFence(this.#options);
      compare.push(fence.compare);
      success.push(fence.write);
    }
    if (!(await this.#write(compare, success))) return undefined;
    for (const write of tag === undefined ? forgetImage(view, keys, digest) : []) {
      await this.#write([], [write]);
    }
    return { untagged, deleted: tag === undefined ? [digest] : [] };
  }

  #tag(tag: string, digest: string, cached: boolean, project?: string): RequestOp {
    const explicit = (cached || project !== undefined) && explicitValue(this.#options.view, tag);
    const record = {
      digest,
      ...(cached && { cached }),
      ...(project && { project }),
      ...(explicit && { explicit }),
    };
    return putOp(this.#options.keys.of("imageTag", tag), encodeRecord("imageTag", record));
  }

  async #write(compare: Compare[], success: RequestOp[]): Promise<boolean> {
    const { store, view } = this.#options;
    const { succeeded, revision } = await store.txn({ compare, success });
    await view.reaches(revision);
    return succeeded;
  }
}
