import { join } from "node:path";
import type { Image, Layer, Lease } from "../api/image.js";
import type { ImageStore } from "../api/image-store.js";
import type { LeaseOptions } from "../api/options.js";
import { readContent } from "../build/files/content.js";
import { Pacer } from "../build/files/pacer.js";
import { Spool } from "../build/files/spool.js";
import { type Entry, ROOT } from "../build/files/tree.js";
import { withScratch } from "../build/scratch.js";
import { ImageError } from "../errors.js";
import type { Platform } from "../oci/types.js";
import { parseReference } from "../registry/parse-reference.js";
import { ACI_SCHEME, isDiscoverable, repositoryName } from "../registry/reference.js";
import { type StoredArchive, storeArchive } from "./archive.js";
import { originOf, toContainerConfig } from "./config.js";
import { type DiscoveryOptions, discoverEndpoints, get, getDocument, shown } from "./discovery.js";
import { readIsolators } from "./isolators.js";
import { type App, type Dependency, platformLabels, platformOf, valueIn } from "./manifest.js";
import { mismatch, tagOf, titleOf } from "./matching.js";
import { OPENPGP_BYTES_MAX, trustHint, unverified, verifyDetached } from "./openpgp.js";
import { applyWhitelist, openRootfs, ownerFile } from "./rootfs.js";

const FILE_BYTES_MAX = 16 * 1024 ** 3;
/** One that is reached on several paths counts each time. */
const DEPENDENCIES_MAX = 64;
/** A fixed time, so that an ACI always converts to the same digest. */
const EPOCH = "1970-01-01T00:00:00Z";

/** An OpenPGP key and the names that it may sign. */
export interface TrustedKey {
  readonly fingerprint: string;
  /** ASCII armor. */
  readonly key: string;
  covers(name: string): boolean;
}

/** Options of {@link loadAci} and {@link pullAci}. */
export interface ImportOptions extends Omit<DiscoveryOptions, "portOf">, LeaseOptions {
  /** The keys that the ACI and its dependencies must be signed by, or `skip` to check nothing. */
  readonly keys: readonly TrustedKey[] | "skip";
  /** The platform to discover. Default: the store's. */
  readonly platform?: Platform | undefined;
  /** Yields stored ACIs of this name that may serve as a dependency, in order of preference. */
  readonly stored?: ((name: string) => AsyncIterable<Image>) | undefined;
  readonly onStatus?: ((text: string) => void) | undefined;
}

/** An ACI that is stored as an OCI image, without a tag. */
export interface ImportedAci {
  readonly image: Image;
  /** `aci://NAME:VERSION`, from the manifest. */
  readonly reference: string;
  /** Fingerprints of the trusted keys that signed it. */
  readonly signers: readonly string[];
  /** The isolators and event handlers that have no effect. */
  readonly notApplied: readonly string[];
}

type Received = StoredArchive & { readonly signers: string[]; readonly fileBytes: number };

/** One import of an ACI with its dependencies. */
class Import {
  readonly #store: ImageStore;
  readonly #options: ImportOptions & DiscoveryOptions;
  readonly #rendered = new Map<string, readonly Layer[]>();
  #platform: Platform;
  #dependencies = 0;

  constructor(store: ImageStore, options: ImportOptions & DiscoveryOptions & { lease: Lease }) {
    this.#store = store;
    this.#options = options;
    this.#platform = options.platform ?? store.platform;
  }

  /** Spools a file and checks its signature. Only then is it decompressed and parsed. */
  receive(
    content: AsyncIterable<Uint8Array>,
    signature: Uint8Array | undefined,
    subject: string,
    bytesMax = FILE_BYTES_MAX,
  ): Promise<Received> {
    const { keys, signal } = this.#options;
    if (keys !== "skip" && signature === undefined) {
      const hint = "it needs a signature named FILE.aci.asc; --skip-verify does without";
      throw unverified(subject, "it is not signed", hint);
    }
    return withScratch(this.#store, async (directory) => {
      const pacer = new Pacer(signal);
      const spool = new Spool(join(directory, "aci"), pacer);
      const spooled = await spool
        .add(limited(content, bytesMax, subject))
        .finally(() => spool.close());
      const file: Entry = { type: "file", mode: 0o600, mtime: 0, ...ROOT, ...spooled };
      const armored = keys === "skip" ? undefined : keys.map(({ key }) => key);
      const valid =
        armored && (await verifyDetached(paced(file, pacer), signature!, armored, subject));
      const archive = await storeArchive(this.#store, file, this.#options);
      const { name } = archive.manifest;
      const signers = (valid ?? []).filter((each) => this.#keysFor(name).includes(each));
      if (valid !== undefined && signers.length === 0) {
        throw unverified(subject, `key ${valid[0]} is not trusted for ${name}`, trustHint(name));
      }
      return { ...archive, signers, fileBytes: file.size };
    });
  }

  /** Finds an ACI by discovery, and checks that it is the wanted one. */
  async download(wanted: Dependency): Promise<Received> {
    const { keys, onStatus } = this.#options;
    const { imageName: name, size } = wanted;
    const title = titleOf(name, wanted.labels);
    if (!isDiscoverable(name, this.#options.portOf?.(name.split("/")[0]!))) {
      const message = `cannot find ${title}: its name has no host to discover it at`;
      const hint = "load it first; unless you give --skip-verify, it needs a trusted signature";
      throw new ImageError("not-found", message, { hint });
    }
    if (keys !== "skip" && this.#keysFor(name).length === 0) {
      throw unverified(title, "no OpenPGP key is trusted for its name", trustHint(name));
    }
    const platform = platformLabels(this.#platform);
    const labels = [...wanted.labels, ...platform, { name: "version", value: "latest" }];
    const endpoints = await discoverEndpoints(name, labels, this.#options);
    let failure: unknown;
    for (const { archive, signature } of endpoints) {
      const response = await get(archive, this.#options).catch((error: unknown) => {
        failure ??= error;
        return undefined;
      });
      this.#options.signal?.throwIfAborted();
      if (response === undefined) continue;
      try {
        onStatus?.(`Downloading ${shown(archive)}`);
        const signed =
          keys === "skip"
            ? undefined
            : await getDocument(signature, OPENPGP_BYTES_MAX, this.#options);
        // Tools write the size of either the file or the tar, and compression can add a little.
        const bytesMax = Math.min(FILE_BYTES_MAX, size ? Math.ceil(size * 1.01) + 1024 : Infinity);
        const received = await this.receive(response.body, signed, title, bytesMax);
        const isOtherSize = size && size !== received.fileBytes && size !== received.tarBytes;
        const problem = isOtherSize
          ? `its size is ${received.fileBytes} bytes, not ${size}`
          : mismatch(received, wanted, platform);
        if (problem === undefined) return received;
        throw new ImageError("digest-mismatch", `${shown(archive)} is not ${title}: ${problem}`);
      } finally {
        response.body.destroy();
      }
    }
    const places = endpoints.map(({ archive }) => shown(archive)).join(" or ");
    throw failure ?? new ImageError("not-found", `cannot find ${title} at ${places}`);
  }

  /** Creates the OCI image. */
  async finish(archive: Received): Promise<ImportedAci> {
    const { manifest, signers, id } = archive;
    const { name, labels, annotations, app } = manifest;
    const notApplied = app === undefined ? [] : readIsolators(app).notApplied;
    this.#platform = platformOf(labels, this.#platform);
    const layers = await this.#render(archive, []);
    const time = Date.parse(valueIn(annotations, "created") ?? "");
    const created = time > 0 && time < 2 ** 43 ? new Date(time).toISOString() : EPOCH;
    const image = await this.#store.createImage({
      layers,
      verbatim: true,
      created,
      config: toContainerConfig(archive, app === undefined ? "" : await this.#userOf(app, layers)),
      history: layers.map(() => ({ created, created_by: `ACI ${name}`, comment: id })),
      author: valueIn(annotations, "authors"),
      platform: this.#platform,
      lease: this.#options.lease,
    });
    return { image, signers, notApplied, reference: `${ACI_SCHEME}${name}:${tagOf(labels)}` };
  }

  #keysFor(name: string): string[] {
    const { keys } = this.#options;
    return keys === "skip" ? [] : keys.flatMap((key) => (key.covers(name) ? key.fingerprint : []));
  }

  /** Returns the layers of the dependencies, depth first, and then the ACI's own. */
  async #render(archive: StoredArchive, path: readonly StoredArchive[]): Promise<readonly Layer[]> {
    const chain = [...path, archive];
    if (path.some(({ id }) => id === archive.id)) {
      const titles = chain.map(({ manifest }) => titleOf(manifest.name, manifest.labels));
      throw new ImageError(
        "invalid-manifest",
        `the dependencies form a cycle: ${titles.join(" -> ")}`,
      );
    }
    const { dependencies, pathWhitelist } = archive.manifest;
    const layers: Layer[] = [];
    for (const dependency of dependencies) layers.push(...(await this.#resolve(dependency, chain)));
    layers.push(archive.layer);
    if (pathWhitelist.length === 0) return layers;
    return [await applyWhitelist(this.#store, layers, pathWhitelist, this.#options)];
  }

  async #resolve(wanted: Dependency, path: readonly StoredArchive[]): Promise<readonly Layer[]> {
    if (++this.#dependencies > DEPENDENCIES_MAX) {
      throw new ImageError("too-large", `the ACI has more than ${DEPENDENCIES_MAX} dependencies`);
    }
    const key = JSON.stringify(wanted);
    const layers =
      this.#rendered.get(key) ??
      (await this.#findStored(wanted)) ??
      (await this.#render(await this.download(wanted), path));
    this.#rendered.set(key, layers);
    return layers;
  }

  async #findStored(wanted: Dependency): Promise<readonly Layer[] | undefined> {
    for await (const { config, layers } of this.#options.stored?.(wanted.imageName) ?? []) {
      const origin = originOf(config.config);
      if (origin && !mismatch(origin, wanted, platformLabels(this.#platform))) return layers;
    }
    return undefined;
  }

  /** A path stands for the file's owner. `root` needs no entry in /etc/passwd. */
  async #userOf({ user, group }: App, layers: readonly Layer[]): Promise<string> {
    const resolve = async (name: string, field: "uid" | "gid") => {
      if (!name.startsWith("/")) return name === "root" ? 0 : name;
      return ownerFile(await openRootfs(this.#store, layers, this.#options), name)[field];
    };
    return `${await resolve(user, "uid")}:${await resolve(group, "gid")}`;
  }
}

async function* limited(
  content: AsyncIterable<Uint8Array>,
  bytesMax: number,
  subject: string,
): AsyncGenerator<Uint8Array> {
  let size = 0;
  for await (const chunk of content) {
    size += chunk.length;
    if (size > bytesMax) throw new ImageError("too-large", `${subject} exceeds ${bytesMax} bytes`);
    yield chunk;
  }
}

async function* paced(file: Entry, pacer: Pacer): AsyncGenerator<Buffer> {
  for (const chunk of readContent(file)) {
    yield chunk;
    await pacer.pause();
  }
}

/** Stores an ACI, plain or compressed, with its dependencies. `signature` is its `.aci.asc`. */
export async function loadAci(
  store: ImageStore,
  content: AsyncIterable<Uint8Array>,
  options: ImportOptions & { readonly signature?: Uint8Array | undefined },
): Promise<ImportedAci> {
  await using own = store.lease();
  const run = new Import(store, { ...options, lease: options.lease ?? own });
  return await run.finish(await run.receive(content, options.signature, "the ACI"));
}

/**
 * Discovers and stores `aci://NAME[:VERSION]` with its dependencies. A port after the host applies
 * to the discovery of every name on that host.
 *
 * @example
 * ```ts
 * const { image } = await pullAci(store, "aci://example.com/app:1.0", { transport, keys });
 * ```
 */
export async function pullAci(
  store: ImageStore,
  reference: string,
  options: ImportOptions,
): Promise<ImportedAci> {
  const parsed = parseReference(reference);
  const { scheme, registry, port, tag = "", digest } = parsed;
  if (scheme !== "aci" || digest !== undefined) {
    const message = `cannot discover ${reference}: write aci://NAME[:VERSION]`;
    throw new ImageError("invalid-reference", message);
  }
  await using own = store.lease();
  const portOf = (host: string) => (host === registry ? port : undefined);
  const run = new Import(store, { ...options, portOf, lease: options.lease ?? own });
  const labels = [{ name: "version", value: tag }];
  return await run.finish(await run.download({ imageName: repositoryName(parsed), labels }));
}
