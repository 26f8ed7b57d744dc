import type { ImageDetail, ImageHistoryEntry } from "@flotilla/client";
import type { ImageConfig, ImageStore, ResolvedImage } from "@flotilla/image";
import { formatPlatform } from "@flotilla/image/internal";
import { parseCertificates } from "@flotilla/image/internal/registry";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import type { NamedImage } from "../jobs.js";
import { type Handlers, type JobContext, transferOptions } from "./handler.js";
import { createdAtOf, keepImage, keptDigests, releaseImage, summarize } from "./kept.js";
import type { Transfers } from "./transfers.js";

type StoreJobs =
  | "resolve"
  | "manifests"
  | "fetch"
  | "describe"
  | "version"
  | "push"
  | "login"
  | "checkCa"
  | "load"
  | "collect";

/** An image that was stored more recently than this may be about to get its cluster record. */
const NEW_IMAGE_MS = 10 * 60_000;

const VERSION_LABEL = "org.opencontainers.image.version";
/** The longest version, in characters. It is stored with each update. */
const VERSION_MAX = 64;

/** Returns the handlers of the jobs that add, read and delete images. */
export function storeHandlers(store: ImageStore, transfers: Transfers): Pick<Handlers, StoreJobs> {
  return {
    resolve: (body, { signal }) => transfers.resolve(body, signal),
    manifests: (body, { signal }) => transfers.manifests(body, signal),
    fetch: (body, context) => transfers.fetch(body, context).then(() => null),
    async describe(body, { signal }) {
      const image = await transfers.describe(body, signal);
      return {
        id: image.id,
        platform: formatPlatform(image.config),
        layers: image.layers.map(({ digest, size }) => ({ digest, size })),
        config: { ...image.config.config },
        origin: originOf(image.config),
        history: historyOf(image),
      };
    },
    async version(body, { signal }) {
      const { config, created } = (await transfers.describe(body, signal)).config;
      const label = config?.Labels?.[VERSION_LABEL];
      const isShown = typeof label === "string" && label !== "" && label.length <= VERSION_MAX;
      return { ...(isShown && { label }), ...createdAtOf(created) };
    },
    async push({ digest, reference, credentials }, context) {
      const repository = transfers.registry(credentials).repository(reference);
      const options = { ...transferOptions(context), tag: repository.reference };
      return (await store.push(digest, repository, options)).digest;
    },
    async login({ registry, credentials, cas }, { signal }) {
      await transfers.registry({ logins: [], cas }).login(registry, credentials, { signal });
      return null;
    },
    async checkCa({ registry, certificates }, { signal }) {
      const ca = parseCertificates(certificates, "the request");
      await transfers.registry({ logins: [], cas: { [registry]: ca } }).ping(registry, { signal });
      return ca;
    },
    load: (_, context) => load(store, transfers.unpacks, context),
    async collect({ drop, keep, buildCache = false, unusedLayers }) {
      for (const digest of drop) await releaseImage(store, digest);
      for (const image of keep === undefined ? [] : await store.list()) {
        if (Date.now() - Date.parse(image.storedAt) < NEW_IMAGE_MS) continue;
        const strays = keptDigests(image.tags).filter((digest) => !keep?.includes(digest));
        for (const digest of strays) await releaseImage(store, digest);
      }
      const { pruneBuildCache } = await import("@flotilla/image/build");
      const cacheBytes = keep === undefined ? 0 : await pruneBuildCache(store, { all: buildCache });
      return cacheBytes + (await store.prune({ buildCache, unusedLayers })).reclaimedBytes;
    },
  };
}

async function load(
  store: ImageStore,
  unpack: boolean,
  context: JobContext,
): Promise<NamedImage[]> {
  // The store reports each image's names as its tags, so they get a prefix that is ours alone.
  const prefix = `loading-${crypto.randomUUID()}@`;
  const mapTag = (name: string): string | undefined => {
    const reference = tryParseReference(name);
    if (reference?.tag !== undefined) {
      const { registry, repository, tag } = reference;
      return prefix + formatReference({ registry, repository, tag });
    }
    void context.report({ type: "warning", text: `ignoring the invalid name ${name}` });
    return undefined;
  };
  const options = transferOptions(context);
  const images = await store.load(context.upload, { ...options, platform: "any", mapTag });
  const loaded = images.map((image) => {
    const names = image.tags.filter((tag) => tag.startsWith(prefix));
    return { ...summarize(image), tags: names.map((tag) => tag.slice(prefix.length)) };
  });
  for (const tag of loaded.flatMap(({ tags }) => tags)) await store.untag(prefix + tag);
  // Unpacking checks the layers before the cluster accepts the image.
  if (unpack) for (const { digest } of loaded) await store.unpack(digest, options);
  for (const { digest } of loaded) await keepImage(store, digest);
  return loaded;
}

function historyOf({ config, layers }: ResolvedImage): ImageHistoryEntry[] {
  const sizes = layers.map(({ size }) => size);
  const steps = (config.history ?? []).map((step) => ({
    ...createdAtOf(step.created),
    createdBy: step.created_by ?? "",
    comment: step.comment ?? "",
    size: step.empty_layer ? 0 : (sizes.shift() ?? 0),
  }));
  return [...steps, ...sizes.map((size) => ({ createdBy: "", comment: "", size }))].reverse();
}

/** Docker adds two fields to the OCI configuration, and otherwise shows the last step's comment. */
function originOf(
  config: ImageConfig & { comment?: unknown; docker_version?: unknown },
): NonNullable<ImageDetail["origin"]> {
  const textOf = (value: unknown): string => (typeof value === "string" ? value : "");
  return {
    author: textOf(config.author),
    comment: textOf(config.comment || config.history?.at(-1)?.comment),
    dockerVersion: textOf(config.docker_version),
  };
}
