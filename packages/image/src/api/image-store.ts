import type { Descriptor, Digest, Platform } from "../oci/types.js";
import type {
  Change,
  HistoryStep,
  Image,
  Layer,
  Lease,
  ResolvedImage,
  RootFilesystem,
  UnpackedImage,
} from "./image.js";
import type {
  ChangesOptions,
  CreateImageOptions,
  CreateLayerOptions,
  DiffOptions,
  LeaseOptions,
  LoadOptions,
  PruneOptions,
  PullOptions,
  RemovalResult,
  ResolveOptions,
  SaveEntry,
} from "./options.js";
import type { AbortOptions, ImageSource, ImageTarget, TransferOptions } from "./transfer.js";

/**
 * The images of one machine. Every change is on disk when its promise resolves.
 *
 * A parameter named `image` takes a tag, a manifest digest, an index digest or an image ID. Tags
 * are compared as plain strings, so normalize references before you pass them.
 */
export interface ImageStore extends AsyncDisposable {
  readonly directory: string;
  readonly platform: Platform;
  /** This store as a source, to serve other machines. `getManifest` takes a tag or a digest. */
  readonly source: ImageSource;

  /** Returns the image, or undefined if the store does not have it. */
  get(image: string, options?: LeaseOptions): Promise<Image | undefined>;
  /** Like `get`, but also accepts a unique digest prefix and rejects with `not-found`. */
  inspect(image: string, options?: LeaseOptions): Promise<Image>;
  /** Lists all images, most recently stored first. */
  list(): Promise<Image[]>;
  /** Lists the image's build steps, newest first. */
  history(image: string): Promise<HistoryStep[]>;
  /** Creates a tag or moves it to the image. */
  tag(image: string, tag: string): Promise<void>;
  /** Removes a tag and keeps the image. Returns false if there was no such tag. */
  untag(tag: string): Promise<boolean>;
  /**
   * Removes a tag, and its image if nothing else refers to it. Given a digest, removes the image
   * with all its tags, or rejects with `in-use` if it is pinned or leased.
   */
  remove(image: string): Promise<RemovalResult>;
  /** Removes untagged images, and all blobs and unpacked layers that nothing refers to. */
  prune(options?: PruneOptions): Promise<RemovalResult>;

  /** Creates an empty lease. */
  lease(): Lease;
  /** Protects images or blobs, present or not, across restarts. Replaces a pin of the same name. */
  pin(name: string, digests: readonly Digest[]): Promise<void>;
  /** Removes a pin, if it exists. */
  unpin(name: string): Promise<void>;
  /** Returns all pins by name. */
  pins(): ReadonlyMap<string, readonly Digest[]>;

  /** Fetches only the manifest and configuration for a tag or digest. It stores no image. */
  resolve(source: ImageSource, reference: string, options?: ResolveOptions): Promise<ResolvedImage>;
  /**
   * Fetches the missing parts of an image by tag or digest. Concurrent pulls share their work, and
   * interrupted downloads resume. A digest that the store has does not contact the source.
   */
  pull(source: ImageSource, reference: string, options?: PullOptions): Promise<Image>;
  /** Uploads an image under a tag (default: its digest) and returns the manifest's descriptor. */
  push(
    image: string,
    target: ImageTarget,
    options?: TransferOptions & { readonly tag?: string | undefined },
  ): Promise<Descriptor>;
  /**
   * Uploads one image for each platform, and then an index of them under a tag (default: its digest).
   * Returns the index's descriptor. Rejects with `invalid-argument` if two images have one platform.
   */
  pushIndex(
    images: readonly string[],
    target: ImageTarget,
    options?: TransferOptions & { readonly tag?: string | undefined },
  ): Promise<Descriptor>;
  /** Imports an OCI layout archive or Docker archive, plain or compressed, from a file or stream. */
  load(input: string | AsyncIterable<Uint8Array>, options?: LoadOptions): Promise<Image[]>;
  /** Streams a tar that is both an OCI layout archive and a Docker archive, as Docker 25 writes. */
  save(images: readonly SaveEntry[], options?: AbortOptions): AsyncIterable<Uint8Array>;
  /** Like `save`, but writes a file, which appears only when it is complete. */
  saveToFile(images: readonly SaveEntry[], path: string, options?: AbortOptions): Promise<void>;

  /** Unpacks an image or a list of layers (base first), unless that is done already. Needs root. */
  unpack(
    image: string | readonly Layer[],
    options?: TransferOptions & LeaseOptions,
  ): Promise<UnpackedImage>;
  /**
   * Reads a regular file of at most 16 MiB, such as `/etc/passwd`, without a mount. Symbolic links
   * resolve inside the root. Returns undefined if there is no such file.
   */
  readFile(root: RootFilesystem, path: string): Promise<Uint8Array | undefined>;
  /** Lists the changes in an overlay's upper directory, sorted by path. */
  changes(options: ChangesOptions): Promise<Change[]>;
  /** Stores an upper directory as a gzip layer. Equal directories give equal digests. */
  diff(options: DiffOptions): Promise<Layer>;
  /** Stores an uncompressed layer tar as a gzip layer. */
  createLayer(tar: AsyncIterable<Uint8Array>, options?: CreateLayerOptions): Promise<Layer>;
  /** Creates an OCI image from a parent, new layers and a configuration. */
  createImage(options: CreateImageOptions): Promise<Image>;
  /** Returns the layer that the build cache holds for a key. */
  cachedLayer(key: string, options?: LeaseOptions): Promise<Layer | undefined>;
  /** Adds a stored layer to the build cache. */
  cacheLayer(key: string, layer: Layer): Promise<void>;

  /** Aborts running calls and releases the directory. */
  close(): Promise<void>;
}
