import { limited } from "../../limited.js";
import type { CatalogWriter } from "./catalog-writer.js";
import type { ClusterImages } from "./cluster-images.js";
import type { ImagesOf } from "./project-images.js";
import type { ResolverOptions } from "./resolver.js";

type Caller = Parameters<ImagesOf>[0];

/** Follows tags of registries with a caller's access. References are canonical. */
export interface ImageTags {
  /** Asks the registry for a tag's digest. It changes nothing. */
  latest(reference: string, caller: Caller, signal: AbortSignal): Promise<string>;
  /** Pulls a tag, and resolves to its digest. */
  pull(reference: string, caller: Caller, signal: AbortSignal): Promise<string | undefined>;
  /** Points a tag at the image `to`, if it names `from` and the cluster has that image. */
  move(reference: string, from: string, to: string, caller: Caller): Promise<void>;
}

interface Parts extends Pick<ResolverOptions, "view" | "askRegistry"> {
  readonly writer: CatalogWriter;
  readonly imagesOf: ImagesOf;
  readonly cluster: () => ClusterImages;
}

const CHECK_MS = 30_000;
const PULL_MS = 3_600_000;

/** Returns the {@link ImageTags} of a manager. */
export function imageTags({ view, writer, imagesOf, askRegistry, cluster }: Parts): ImageTags {
  return {
    latest: async (reference, caller, signal) =>
      (await askRegistry(reference, limited(signal, CHECK_MS), imagesOf(caller))).digest,
    async pull(reference, caller, signal) {
      const job = { signal: limited(signal, PULL_MS), own: imagesOf(caller) };
      return (await cluster().pull({ reference }, job))[0]?.digest;
    },
    async move(reference, from, to, caller) {
      await writer.catchUp();
      const own = imagesOf(caller);
      const now = own
        ? own.names().get(reference)
        : view.records.imageTag.get(reference)?.value.digest;
      if (now !== from || !view.records.image.has(to)) return;
      await (own ? own.tag(to, [reference]) : writer.use(to, reference));
    },
  };
}
