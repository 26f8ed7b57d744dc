import { Connection } from "@flotilla/client/internal";
import {
  ImageError,
  type ImageSource,
  type ImageStore,
  parsePlatform,
  type RawManifest,
  type ResolvedImage,
} from "@flotilla/image";
import { currentDigest, formatPlatform, type Index } from "@flotilla/image/internal";
import {
  createRegistryClient,
  createTransport,
  type HttpTransport,
  type RegistryClient,
  type RegistryClientOptions,
} from "@flotilla/image/registry";
import { messageOf } from "@flotilla/internal";
import { toJobError } from "../../../job-error.js";
import type {
  ImageLocation,
  ImageSummary,
  Jobs,
  PlatformManifest,
  RegistryAccess,
  ServiceSettings,
} from "../jobs.js";
import { displayName, isDigest } from "../references.js";
import { accessOptions, connectionOptions } from "../registry-access.js";
import { type JobContext, transferOptions } from "./handler.js";
import { keepImage, summarize } from "./kept.js";
import { peerSource, withManifestsFrom } from "./peer-source.js";

/** Errors that another source cannot fix. */
const LOCAL_ERRORS = ["no-space", "io", "closed", "too-large"];
const PLATFORMS_MAX = 64;

/** Moves images between this machine's store, other machines and registries. */
export class Transfers {
  readonly transport: HttpTransport;
  /** The API of this machine's daemon. */
  readonly daemon: Connection;
  /** Images are unpacked on arrival if this machine can run them. */
  readonly unpacks: boolean;
  readonly #store: ImageStore;
  readonly #settings: ServiceSettings;
  /** Requests for an image's documents that are in progress, by machine and digest. */
  readonly #caching = new Map<string, Promise<unknown>>();

  constructor(store: ImageStore, settings: ServiceSettings) {
    this.#store = store;
    this.#settings = settings;
    this.unpacks = settings.missing.length === 0;
    const endpoints = [`unix://${settings.daemonSocket}`];
    this.daemon = new Connection({ endpoints, timeoutMs: 30_000 });
    this.transport = createTransport(connectionOptions(settings.insecureRegistries));
  }

  /** Returns a client that uses the given logins first, then this machine's Docker configuration. */
  registry(access: RegistryAccess, options: RegistryClientOptions = {}): RegistryClient {
    return createRegistryClient({
      transport: this.transport,
      mirrors: this.#settings.mirrors,
      insecure: this.#settings.insecureRegistries,
      ...accessOptions(access),
      ...options,
    });
  }

  /** Returns a manifest or index if this machine's store has it. */
  cachedManifest(digest: string): Promise<RawManifest | undefined> {
    return this.#store.source.getManifest(digest, {}).catch(() => undefined);
  }

  /** Asks the registry for an image. Without a platform, a multi-platform image keeps all of them. */
  async resolve(
    { reference, platform, credentials, known, retryDelayMsMax }: Jobs["resolve"]["takes"],
    signal: AbortSignal,
  ): Promise<ImageSummary> {
    const retry = retryDelayMsMax === undefined ? {} : { delayMsMax: retryDelayMsMax };
    const repository = this.registry(credentials, { retry }).repository(reference);
    const name = repository.reference;
    const current = isDigest(name) ? name : await currentDigest(repository, name, { signal });
    if (known !== undefined && known.digest === current && !credentials.callerOnly)
      return { ...known, origin: reference };
    const source: ImageSource = { ...repository, getDigest: async () => current };
    const wanted = platform === undefined ? "any" : parsePlatform(platform);
    const image = await this.#store.resolve(source, name, {
      platform: wanted,
      cache: true,
      signal,
    });
    // Otherwise knowing a digest would be enough to get an image from this machine's store.
    for (const digest of credentials.callerOnly ? [...image.indexDigests, image.digest] : []) {
      await repository.getManifest(digest, { signal });
    }
    const summary = { ...summarize(image), origin: reference };
    const [index] = image.indexDigests;
    if (index === undefined || platform !== undefined) return summary;
    const platforms = new Set(summary.platforms);
    for (const digest of image.indexDigests) {
      const { bytes } =
        (await this.cachedManifest(digest)) ?? (await repository.getManifest(digest, { signal }));
      for (const each of manifestsIn(bytes)) platforms.add(each.platform);
    }
    return { ...summary, digest: index, platforms: [...platforms].slice(0, PLATFORMS_MAX) };
  }

  /** Lists the entries of an index. It asks the registry if the store lacks the document, or with `skipsStore`. */
  async manifests(
    { reference, digest, credentials, skipsStore }: Jobs["manifests"]["takes"],
    signal: AbortSignal,
  ): Promise<PlatformManifest[]> {
    const repository = this.registry(credentials).repository(reference);
    const stored = skipsStore ? undefined : await this.cachedManifest(digest);
    const { bytes } = stored ?? (await repository.getManifest(digest, { signal }));
    return manifestsIn(bytes);
  }

  /** Stores and keeps an image, unless the store has it already. */
  async fetch({ image, credentials }: Jobs["fetch"]["takes"], context: JobContext): Promise<void> {
    const { digest } = image;
    const options = transferOptions(context);
    if ((await this.#store.get(digest, options)) === undefined) {
      await this.#fromAnySource(image, credentials, context.signal, async (source, machine) => {
        if (machine !== undefined)
          await this.#cacheDocuments(source, machine, digest, context.signal);
        await this.#store.pull(source, digest, {
          ...options,
          platform: "any",
          unpack: this.unpacks,
        });
      });
    } else if (this.unpacks)
      await this.#store.unpack(digest, { ...options, onProgress: undefined });
    await keepImage(this.#store, digest);
  }

  /** Reads an image's manifest and configuration, without its layers. */
  async describe(
    { image, credentials }: Jobs["describe"]["takes"],
    signal: AbortSignal,
  ): Promise<ResolvedImage> {
    return (
      (await this.#store.get(image.digest)) ??
      this.#fromAnySource(image, credentials, signal, (source) =>
        this.#store.resolve(source, image.digest, { platform: "any", signal }),
      )
    );
  }

  close(): Promise<void> {
    return this.transport.close();
  }

  /**
   * Stores the manifest and configuration once for all containers that start together. Each request
   * to another machine costs a TLS handshake. If the first caller aborts, the others ask for themselves.
   */
  #cacheDocuments(
    source: ImageSource,
    machine: string,
    digest: string,
    signal: AbortSignal,
  ): Promise<unknown> {
    const key = `${machine} ${digest}`;
    const caching =
      this.#caching.get(key) ??
      this.#store
        .resolve(source, digest, { platform: "any", cache: true, signal })
        .catch((error: unknown) => signal.aborted || Promise.reject(error))
        .finally(() => this.#caching.delete(key));
    this.#caching.set(key, caching);
    return caching;
  }

  async #fromAnySource<T>(
    { digest, holders, origin, resolvedBy }: ImageLocation,
    credentials: RegistryAccess,
    signal: AbortSignal,
    read: (source: ImageSource, machine?: string) => Promise<T>,
  ): Promise<T> {
    const failures: string[] = [];
    for (const machine of holders) {
      try {
        return await read(peerSource(this.daemon, machine), machine);
      } catch (error) {
        signal.throwIfAborted();
        if (LOCAL_ERRORS.includes(toJobError(error).code)) throw error;
        failures.push(messageOf(error));
      }
    }
    if (origin !== undefined) {
      const registry = this.registry(credentials).repository(origin);
      if (resolvedBy === undefined) return read(registry);
      return read(withManifestsFrom(peerSource(this.daemon, resolvedBy), registry));
    }
    const reason = failures.length === 0 ? "no live machine has it" : failures.join("; ");
    throw new ImageError("unavailable", `cannot fetch image ${displayName(digest)}: ${reason}`, {
      hint: "start a machine that has it, or build or load it again",
    });
  }
}

/** Lists the entries of an index. Attestations are left out. */
function manifestsIn(document: Uint8Array): PlatformManifest[] {
  const { manifests = [] } = JSON.parse(new TextDecoder().decode(document)) as Partial<Index>;
  return manifests
    .flatMap(({ platform, digest }) =>
      platform ? { platform: formatPlatform(platform), digest } : [],
    )
    .filter(({ platform }) => /^[\w./-]{1,64}$/.test(platform) && !platform.startsWith("unknown/"));
}
