import type { ImageInfo, ImageRemoval } from "@flotilla/client";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Ownership } from "../projects/index.js";
import type { Catalog, FoundImage } from "./catalog.js";
import type { CatalogWriter } from "./catalog-writer.js";
import type { BuildConfinement, ImageSummary, RegistryAccess } from "./jobs.js";
import { imageUsers, pinnedImages } from "./pins.js";
import { callerOnly, displayName, parseReference } from "./references.js";

/** The parts that {@link ProjectImages} depends on. */
export interface ProjectImagesOptions {
  readonly view: ClusterView;
  readonly catalog: Catalog;
  readonly writer: CatalogWriter;
  readonly ownership: Ownership;
}

/** Returns the images of a caller's project, or undefined if the caller is not limited to one. */
export type ImagesOf = (caller: {
  readonly project?: string | undefined;
}) => ProjectImages | undefined;

/**
 * The images that a limited caller sees: those that its project has built, pulled or deployed, and those
 * under a name that it owns or is granted. The tags of names that it owns are the cluster's. Every
 * other tag that it sets exists only for the project, so it moves nothing that others use.
 */
export class ProjectImages {
  readonly project: string;
  readonly #options: ProjectImagesOptions;

  constructor(options: ProjectImagesOptions, project: string) {
    this.#options = options;
    this.project = project;
  }

  /** Returns the digest of each canonical tag and of each digest that the project sees. */
  names(): Map<string, string> {
    const { view, ownership } = this.#options;
    const { image, imageTag } = view.records;
    const tags = new Map<string, string>();
    for (const [unit, { value }] of view.units) {
      for (const [reference, digest] of this.#isOwn(unit) ? pinnedImages(value.content) : []) {
        if (!reference.includes("@")) tags.set(reference, digest);
      }
    }
    for (const [tag, { value }] of imageTag) {
      if (ownership.mayUse(this.project, "image", tag)) tags.set(tag, value.digest);
    }
    const digests = [...imageUsers(view)].flatMap(([digest, users]) =>
      [...users].some((unit) => this.#isOwn(unit)) ? digest : [],
    );
    // A checkpoint's images stay the project's after `down`, and after their tags have moved.
    for (const [key, { value }] of view.records.retained) {
      if (!key.startsWith(`${this.project}/`)) continue;
      digests.push(...value.references.flatMap((one) => /^image:(.*)/.exec(one)?.[1] ?? []));
    }
    for (const [digest, { value }] of image) {
      const own = value.projects?.find(({ name }) => name === this.project);
      if (own !== undefined) digests.push(digest);
      for (const tag of own?.tags ?? []) if (!this.#ownsName(tag)) tags.set(tag, digest);
    }
    const byDigest = [...digests, ...tags.values()].map((digest) => [digest, digest] as const);
    return new Map([...tags, ...byDigest].filter(([, digest]) => image.has(digest)));
  }

  /** As {@link Catalog.find}. Another project's image is not found. */
  find(name: string): FoundImage {
    const names = this.names();
    const reference = tryParseReference(name);
    const tag = reference && formatReference(reference);
    if (tag !== undefined && names.has(tag)) return { digest: names.get(tag)!, tag };
    const hex = /^(?:sha\d+:)?([0-9a-f]{4,128})$/.exec(reference?.digest ?? name)?.[1];
    if (hex === undefined) parseReference(name);
    const [digest, other] = new Set(
      [...names.values()].filter((one) => hex && one.startsWith(hex, 7)),
    );
    if (digest !== undefined && other === undefined) return { digest };
    const problem = digest === undefined ? "no image" : "several images that match";
    throw new NodeError("not-found", `project ${this.project} has ${problem} ${name}`, {
      hint: "flotilla image ls lists its images",
    });
  }

  /** Lists the project's images, newest first. */
  list(): ImageInfo[] {
    const names = this.names();
    const all = this.#options.catalog.list();
    return all.filter(({ digest }) => names.has(digest)).map((info) => this.#narrow(info, names));
  }

  info(digest: string): ImageInfo {
    return this.#narrow(this.#options.catalog.info(digest), this.names());
  }

  /** Returns the logins for a pull. The cluster's and the machine's need a grant for the name. */
  access(reference: string, all: RegistryAccess): RegistryAccess {
    const { ownership } = this.#options;
    const isGranted =
      !this.#ownsName(reference) && ownership.mayUse(this.project, "image", reference);
    return isGranted ? all : callerOnly(reference, all);
  }

  /** Returns what a machine needs to confine one of the project's builds. */
  buildConfinement(): BuildConfinement {
    const {
      grants,
      limits = {},
      createdAt = 0,
    } = this.#options.ownership.project(this.project) ?? {};
    const images = Object.fromEntries(this.names());
    return { project: this.project, createdAt, images, granted: grants?.images ?? [], ...limits };
  }

  /**
   * Takes the free names of its own. Throws `not-allowed` for a name that another project has derived
   * from its own, unless that is granted.
   */
  async reserve(tags: readonly string[]): Promise<void> {
    const { ownership } = this.#options;
    for (const tag of tags) {
      const isFree = ownership.whyNotClaim(this.project, "image", tag) === undefined;
      const isPrivate =
        !ownership.isDerivedImage(this.project, tag) ||
        ownership.mayUse(this.project, "image", tag);
      if (isFree || !isPrivate) await ownership.claim(this.project, "image", tag);
    }
  }

  /**
   * Records an image that the project has built or pulled, and points the tags at it. With `isStaged`,
   * the digests that the project deploys stay as they are.
   */
  async add(image: ImageSummary, tags: readonly string[], isStaged = false): Promise<void> {
    const { view, writer } = this.#options;
    // Other users of the image keep the registry from which lost copies are restored.
    const origin = view.records.image.get(image.digest)?.value.origin ?? image.origin;
    await writer.add({ ...image, ...(origin !== undefined && { origin }) }, []);
    await this.tag(image.digest, tags, isStaged);
  }

  /** Points tags at one of the project's images. Call {@link ProjectImages.reserve} first. */
  async tag(digest: string, tags: readonly string[], isStaged = false): Promise<void> {
    const { writer } = this.#options;
    const own = tags.filter((tag) => !this.#ownsName(tag));
    await writer.moveProjectTags(this.project, own, digest);
    if (!isStaged) await writer.setProjectTags(this.project, own, digest);
    for (const tag of tags)
      if (this.#ownsName(tag)) await writer.use(digest, tag, this.project, isStaged);
  }

  /** Removes a tag, or all of the project's tags of an image. Garbage collection frees the space. */
  async remove(name: string): Promise<ImageRemoval> {
    const { view, writer } = this.#options;
    await writer.catchUp();
    const { digest, tag } = this.find(name);
    const own = view.records.image
      .get(digest)
      ?.value.projects?.find((one) => one.name === this.project);
    const tags = tag === undefined ? this.info(digest).tags : [tag];
    const shared = tags.filter((one) => this.#ownsName(one) && view.records.imageTag.has(one));
    const untagged = tags.filter((one) => shared.includes(one) || own?.tags.includes(one));
    if (untagged.length === 0) {
      const message = `cannot remove ${displayName(name)}: project ${this.project} has not set such a tag`;
      throw new NodeError("not-allowed", message);
    }
    await writer.moveProjectTags(this.project, untagged, undefined);
    await writer.setProjectTags(this.project, untagged, undefined);
    for (const one of shared) await writer.untag(digest, one);
    return { untagged, deleted: [], reclaimedBytes: 0 };
  }

  #narrow(info: ImageInfo, names: ReadonlyMap<string, string>): ImageInfo {
    const { digest, units } = info;
    const tags = [...names].flatMap(([name, one]) => (one === digest && name !== one ? name : []));
    return { ...info, tags: tags.sort(), units: units.filter((unit) => this.#isOwn(unit)) };
  }

  #isOwn(unit: string): boolean {
    return this.#options.ownership.ownerOf("unit", unit) === this.project;
  }

  #ownsName(tag: string): boolean {
    return this.#options.ownership.ownerOf("image", tag) === this.project;
  }
}
