import { existsSync } from "node:fs";
import { join } from "node:path";
import type { CredentialsByRegistry } from "@flotilla/client";
import type { KeyValue } from "@flotilla/kv";
import { toJobError } from "../../job-error.js";
import { limited } from "../../limited.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord, type Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, unchanged } from "../../state/writes/registry.js";
import { type Catalog, copyName } from "./catalog.js";
import { imageTopic } from "./followers.js";
import type { ImageService } from "./image-service.js";
import type { ImageLocation, JobOptions } from "./jobs.js";
import type { Logins } from "./logins.js";
import { imageUsers } from "./pins.js";
import { sourcesTopic } from "./sources.js";

/** The parts that a machine's images depend on. */
export interface LocalImagesOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly machineId: string;
  /** The image store's directory. */
  readonly directory: string;
  readonly catalog: Catalog;
  readonly service: ImageService;
  readonly logins: Logins;
  /** On a worker: has a manager pull the image with the cluster's login, and returns that machine. */
  readonly askManager?: ((digest: string, options: JobOptions) => Promise<string>) | undefined;
}

/** Options of a fetch. */
export interface FetchOptions extends JobOptions {
  /** The registry reference to use if the cluster has no record of the image. */
  readonly reference?: string | undefined;
  /** The caller's logins, which take precedence over the cluster's. */
  readonly credentials?: CredentialsByRegistry | undefined;
}

/** The longest error that a copy record holds, in characters. */
const ERROR_LIMIT = 1_000;
/** How long a worker waits for a busy manager to name the machines that have an image. */
const SOURCES_MS = 120_000;

/** This machine's copies of images, and the records that announce them. */
export class LocalImages {
  readonly #options: LocalImagesOptions;
  /** The announcements in progress, by digest. */
  readonly #announcing = new Map<string, Promise<void>>();

  constructor(options: LocalImagesOptions) {
    this.#options = options;
  }

  /** Returns the path of a blob. The digest must be valid. */
  blobPath(digest: string): string {
    return join(this.#options.directory, "blobs", digest.replace(":", "/"));
  }

  /** Returns where to fetch an image. A worker follows the sources of its own copies, and asks for others. */
  async locate(digest: string, reference?: string): Promise<ImageLocation> {
    const { view, catalog } = this.#options;
    const read = (): ImageLocation => catalog.locate(digest, reference);
    return this.#isAnnounced(digest) ? read() : view.including([sourcesTopic(digest)], read);
  }

  /** Fetches an image from other machines or its registry, unless this machine has it. */
  async fetch(digest: string, options: FetchOptions = {}): Promise<void> {
    const { askManager } = this.#options;
    const image = await this.#awaitSources(digest, options);
    try {
      await this.download(image, options);
    } catch (error) {
      // Some registries hide private repositories behind a 404.
      const isRefusal = ["unauthorized", "not-found"].includes(toJobError(error).code);
      if (askManager === undefined || image.origin === undefined || !isRefusal) throw error;
      const manager = await askManager(digest, options).catch(() => Promise.reject(error));
      await this.download({ digest, holders: [manager] }, options);
    }
  }

  /** Like `locate`, but a manager's silence does not count as the answer that no machine has the image. */
  async #awaitSources(digest: string, options: FetchOptions): Promise<ImageLocation> {
    const { view, catalog } = this.#options;
    const { reference, signal = new AbortController().signal } = options;
    const image = await this.locate(digest, reference);
    const hasSource = image.holders.length > 0 || image.origin !== undefined;
    if (hasSource || existsSync(this.blobPath(digest))) return image;

    const read = (): ImageLocation => catalog.locate(digest, reference);
    return view.including([sourcesTopic(digest)], read, limited(signal, SOURCES_MS));
  }

  /** Fetches an image from exactly these places, unless this machine has it. */
  async download(image: ImageLocation, options: FetchOptions): Promise<void> {
    const { service, logins } = this.#options;
    const credentials = await logins.for(image.origin, options.credentials);
    await service.run("fetch", { image, credentials }, options);
  }

  /** Like `fetch`, and announces the copy. */
  async keep(digest: string, options: FetchOptions = {}): Promise<void> {
    await this.fetch(digest, options);
    await this.announce(digest);
  }

  /** Records that this machine has the image. Containers that start together share one write. */
  async announce(digest: string): Promise<void> {
    if (this.#isAnnounced(digest)) return;
    const announcing =
      this.#announcing.get(digest) ??
      this.#put(digest, {}).finally(() => this.#announcing.delete(digest));
    this.#announcing.set(digest, announcing);
    await announcing;
  }

  /** Records that this machine could not fetch the image. */
  async announceFailure(digest: string, error: string): Promise<void> {
    if (!this.#isAnnounced(digest)) await this.#put(digest, { error: error.slice(0, ERROR_LIMIT) });
  }

  /** Withdraws the records of copies that are no longer on disk. */
  async withdrawLost(): Promise<void> {
    for (const digest of this.#options.catalog.ownCopies()) {
      if (!existsSync(this.blobPath(digest))) await this.#withdraw(digest);
    }
  }

  /** Lists this machine's copies of images that were removed from the cluster. */
  obsolete(): string[] {
    const unknown = this.#unrecorded();
    if (!this.#knowsUsers(unknown) || unknown.length === 0) return [];
    const users = imageUsers(this.#options.view);
    return unknown.filter((digest) => !users.has(digest));
  }

  #unrecorded(): string[] {
    const { view, catalog } = this.#options;
    return catalog.ownCopies().filter((digest) => view.isAbsent("image", digest));
  }

  /** Whether the view shows every unit that uses one of these images. A worker has to ask for them. */
  #knowsUsers(digests: readonly string[]): boolean {
    const { view } = this.#options;
    return view.include("unrecorded images", digests.map(imageTopic)) && view.canReadAll();
  }

  /**
   * Deletes copies, and returns the bytes freed. A prune also deletes what the cluster never
   * recorded, such as the leftovers of an interrupted build.
   */
  async collect(
    drop: readonly string[],
    prune?: { readonly buildCache: boolean; readonly unusedLayers?: boolean },
  ): Promise<number> {
    const { view, service, directory } = this.#options;
    if (drop.length === 0 && prune === undefined) return 0;
    for (const digest of drop) await this.#withdraw(digest);
    if (!existsSync(directory)) return 0;
    if (prune === undefined || !this.#knowsUsers(this.#unrecorded()))
      return service.run("collect", { drop });
    const keep = [...view.records.image.keys(), ...imageUsers(view).keys()];
    return service.run("collect", { drop, keep, ...prune });
  }

  /**
   * Deletes a copy, provided that the copies of `keepers` still exist. The condition stops two
   * machines from each relying on the other's copy.
   */
  async dropSurplus(digest: string, keepers: readonly string[]): Promise<void> {
    const { store, keys, view, service } = this.#options;
    const compare = keepers.map((machine) => {
      const name = copyName(digest, machine);
      return unchanged(
        keys.of("imageCopy", name),
        view.records.imageCopy.get(name)?.modRevision ?? -1,
      );
    });
    const { succeeded, revision } = await store.txn({
      compare,
      success: [deleteOp(this.#key(digest))],
    });
    if (!succeeded) return;
    await view.reaches(revision);
    await service.run("collect", { drop: [digest] });
    // A start may have announced the copy again meanwhile.
    await this.withdrawLost();
  }

  #isAnnounced(digest: string): boolean {
    const { view, machineId } = this.#options;
    const copy = view.records.imageCopy.get(copyName(digest, machineId))?.value;
    return copy !== undefined && copy.error === undefined;
  }

  async #put(digest: string, record: Records["imageCopy"]): Promise<void> {
    const { store, view } = this.#options;
    const { revision } = await store.put(this.#key(digest), encodeRecord("imageCopy", record));
    await view.reaches(revision);
  }

  async #withdraw(digest: string): Promise<void> {
    const { store, view } = this.#options;
    const { revision } = await store.delete(this.#key(digest));
    await view.reaches(revision);
  }

  #key(digest: string): string {
    const { keys, machineId } = this.#options;
    return keys.of("imageCopy", copyName(digest, machineId));
  }
}
