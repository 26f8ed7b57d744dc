import { Connection, type CredentialsByRegistry } from "@flotilla/client";
import {
  formatPlatform,
  ImageError,
  type ImageSource,
  type ImageStore,
  type Index,
  parsePlatform,
  type ResolvedImage,
} from "@flotilla/image";
import {
  createRegistryClient,
  createTransport,
  dockerCredentials,
  type HttpTransport,
  proxyFromEnvironment,
  type RegistryClient,
} from "@flotilla/image/registry";
import { messageOf } from "../../../errors.js";
import { toJobError } from "../../../job-error.js";
import type { ImageLocation, ImageSummary, Jobs, ServiceSettings } from "../jobs.js";
import { displayName } from "../references.js";
import { type JobContext, transferOptions } from "./handler.js";
import { hold, summarize } from "./held.js";
import { peerSource } from "./peer-source.js";

/** Errors that another source cannot fix. */
const LOCAL_ERRORS = ["no-space", "io", "closed", "too-large"];
const PLATFORMS_MAX = 64;

/** Moves images between this machine's store, other machines and registries. */
export class Transfers {
  readonly transport: HttpTransport;
  /** Images are unpacked on arrival if this machine can run them. */
  readonly unpacks: boolean;
  readonly #store: ImageStore;
  readonly #settings: ServiceSettings;
  readonly #daemon: Connection;

  constructor(store: ImageStore, settings: ServiceSettings) {
    this.#store = store;
    this.#settings = settings;
    this.unpacks = settings.missing.length === 0;
    const endpoints = [`unix://${settings.daemonSocket}`];
    this.#daemon = new Connection({ endpoints, timeoutMs: 30_000 });
    const proxy = proxyFromEnvironment(process.env);
    this.transport = createTransport({ proxy, insecure: settings.insecureRegistries });
  }

  /** Returns a client that uses the given logins first, then this machine's Docker configuration. */
  registry(
    logins: CredentialsByRegistry,
    mirrors: ServiceSettings["mirrors"] = this.#settings.mirrors,
  ): RegistryClient {
    const own = dockerCredentials({ environment: process.env });
    return createRegistryClient({
      transport: this.transport,
      mirrors,
      insecure: this.#settings.insecureRegistries,
      credentials: (host) => (Object.hasOwn(logins, host) ? logins[host] : own(host)),
    });
  }

  /** Asks the registry for an image. Without a platform, a multi-platform image keeps all of them. */
  async resolve(
    { reference, platform, credentials }: Jobs["resolve"]["takes"],
    signal: AbortSignal,
  ): Promise<ImageSummary> {
    const repository = this.registry(credentials).repository(reference);
    const documents: Uint8Array[] = [];
    const source: ImageSource = {
      openBlob: (blob, options) => repository.openBlob(blob, options),
      async getManifest(name, options) {
        const manifest = await repository.getManifest(name, options);
        documents.push(manifest.bytes);
        return manifest;
      },
    };
    const wanted = platform === undefined ? "any" : parsePlatform(platform);
    const image = await this.#store.resolve(source, repository.reference, {
      platform: wanted,
      signal,
    });
    const summary = { ...summarize(image), origin: reference };
    const [index] = image.indexDigests;
    if (index === undefined || platform !== undefined) return summary;
    const platforms = new Set([...summary.platforms, ...documents.flatMap(platformsIn)]);
    return { ...summary, digest: index, platforms: [...platforms].slice(0, PLATFORMS_MAX) };
  }

  /** Stores and keeps an image, unless the store has it already. */
  async fetch({ image, credentials }: Jobs["fetch"]["takes"], context: JobContext): Promise<void> {
    const { digest } = image;
    const options = transferOptions(context);
    if ((await this.#store.get(digest, options)) === undefined) {
      await this.#fromAnySource(image, credentials, context.signal, (source) =>
        this.#store.pull(source, digest, { ...options, platform: "any", unpack: this.unpacks }),
      );
    } else if (this.unpacks)
      await this.#store.unpack(digest, { ...options, onProgress: undefined });
    await hold(this.#store, digest);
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

  async #fromAnySource<T>(
    { digest, holders, origin }: ImageLocation,
    credentials: CredentialsByRegistry,
    signal: AbortSignal,
    read: (source: ImageSource) => Promise<T>,
  ): Promise<T> {
    const failures: string[] = [];
    for (const machine of holders) {
      try {
        return await read(peerSource(this.#daemon, machine));
      } catch (error) {
        signal.throwIfAborted();
        if (LOCAL_ERRORS.includes(toJobError(error).code)) throw error;
        failures.push(messageOf(error));
      }
    }
    if (origin !== undefined) return read(this.registry(credentials).repository(origin));
    const reason = failures.length === 0 ? "no live machine has it" : failures.join("; ");
    throw new ImageError("unavailable", `cannot fetch image ${displayName(digest)}: ${reason}`, {
      hint: "start a machine that has it, or build or load it again",
    });
  }
}

/** Lists the platforms of an index that the store has validated. Attestations are left out. */
function platformsIn(document: Uint8Array): string[] {
  const { manifests = [] } = JSON.parse(new TextDecoder().decode(document)) as Partial<Index>;
  return manifests
    .flatMap(({ platform }) => (platform ? formatPlatform(platform) : []))
    .filter((platform) => /^[\w./-]{1,64}$/.test(platform) && !platform.startsWith("unknown/"));
}
