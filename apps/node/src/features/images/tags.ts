import { formatReference } from "@flotilla/image/reference";
import { limited } from "../../limited.js";
import type { CatalogWriter } from "./catalog-writer.js";
import type { ClusterImages } from "./cluster-images.js";
import type { PlatformManifest } from "./jobs.js";
import type { ImagesOf, ProjectImages } from "./project-images.js";
import { parseReference } from "./references.js";
import { architecturesOf } from "./replicas.js";
import type { ResolverOptions } from "./resolver.js";

type Caller = Parameters<ImagesOf>[0];

/** Follows tags of registries with a caller's access. References are canonical. */
export interface ImageTags {
  /** Asks the registry for a tag's digest. It changes nothing. */
  latest(reference: string, caller: Caller, signal: AbortSignal): Promise<string>;
  /**
   * Returns a text that is equal for digests which give the cluster's machines the same images. A
   * registry publishes an index again whenever the image of any platform changes.
   */
  contentOf(
    reference: string,
    digest: string,
    caller: Caller,
    signal: AbortSignal,
  ): Promise<string>;
  /** Pulls one digest of a tag. No tag moves. */
  pull(reference: string, digest: string, caller: Caller, signal: AbortSignal): Promise<void>;
  /** Points a tag at an image as a pull by the project does, so that no other project follows. */
  publish(reference: string, digest: string, project: string, caller: Caller): Promise<void>;
}

interface Parts extends Pick<ResolverOptions, "view" | "askRegistry"> {
  readonly writer: CatalogWriter;
  readonly imagesOf: ImagesOf;
  readonly cluster: () => Pick<ClusterImages, "pull">;
  readonly manifestsOf: (
    reference: string,
    digest: string,
    signal: AbortSignal,
    own?: ProjectImages,
  ) => Promise<readonly PlatformManifest[]>;
}

const CHECK_MS = 30_000;
const PULL_MS = 3_600_000;

/** Returns the {@link ImageTags} of a manager. */
export function imageTags(parts: Parts): ImageTags {
  const { view, writer, imagesOf, askRegistry, manifestsOf, cluster } = parts;
  return {
    latest: async (reference, caller, signal) =>
      (await askRegistry(reference, limited(signal, CHECK_MS), imagesOf(caller))).digest,
    async contentOf(reference, digest, caller, signal) {
      const all = await manifestsOf(reference, digest, limited(signal, CHECK_MS), imagesOf(caller));
      const present = [...view.machines.values()].map(({ value }) => value.architecture);
      const used = all
        .filter(({ platform }) => architecturesOf([platform]).some((one) => present.includes(one)))
        .map((manifest) => manifest.digest);
      return used.length === 0 ? digest : [...new Set(used)].sort().join(" ");
    },
    async pull(reference, digest, caller, signal) {
      const job = { signal: limited(signal, PULL_MS), own: imagesOf(caller) };
      const { tag: _, ...name } = parseReference(reference);
      await cluster().pull({ reference: formatReference({ ...name, digest }) }, job);
    },
    async publish(reference, digest, project, caller) {
      await writer.catchUp();
      if (!view.records.image.has(digest)) return;
      const own = imagesOf(caller);
      await (own ? own.tag(digest, [reference]) : writer.use(digest, reference, project));
    },
  };
}
