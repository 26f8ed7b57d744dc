import type { Descriptor, Digest, HistoryEntry, ImageConfig, Manifest } from "../oci/types.js";

/** A layer's blob and the digest of its uncompressed tar. It is plain JSON. */
export interface Layer extends Descriptor {
  readonly diffId: Digest;
}

/** The metadata of an image for one platform. */
export interface ResolvedImage {
  /** Digest of the manifest. It identifies the image in the store. */
  readonly digest: Digest;
  /** Digest of the configuration, which Docker calls the image ID. */
  readonly id: Digest;
  /** Digests of the multi-platform indexes that led to the manifest, outermost first. */
  readonly indexDigests: readonly Digest[];
  /** Media type of the manifest. */
  readonly mediaType: string;
  readonly manifest: Manifest;
  readonly config: ImageConfig;
  /** Base layer first. */
  readonly layers: readonly Layer[];
  /** Total size of the layer and configuration blobs, in bytes. */
  readonly size: number;
}

/** An image whose blobs are all in the store. */
export interface Image extends ResolvedImage {
  readonly tags: readonly string[];
  /** When the image entered this store, as an RFC 3339 time. */
  readonly storedAt: string;
}

/** A build step with the layer that it added. */
export interface HistoryStep extends HistoryEntry {
  readonly layer?: Layer | undefined;
  /** Size of the layer's blob in bytes, or 0. */
  readonly size: number;
}

/** Unpacked layers, ready for an overlay mount. Owners are as in the image. */
export interface RootFilesystem {
  /**
   * Absolute paths, top layer first, as `lowerdir=` takes them. There is at least one. All are in
   * one directory that only the store's owner can enter. Mount options are limited to 4,096 bytes,
   * so mount from that directory with base names (25 characters) if there are many layers.
   */
  readonly lowerDirectories: readonly string[];
}

/** The result of `unpack`. */
export interface UnpackedImage extends RootFilesystem {
  /** The same directories, base layer first, as `root.layers` of `@flotilla/container` takes them. */
  readonly layers: readonly string[];
}

/** One path that differs between a container and its image. */
export interface Change {
  readonly kind: "added" | "modified" | "deleted";
  /** Absolute path inside the container. */
  readonly path: string;
}

/** A user namespace's range: host ID `hostId + n` is container ID `n`, for `n < size`. */
export interface IdShift {
  readonly hostId: number;
  readonly size: number;
}

/** Keeps content from garbage collection until it is released or the process exits. */
export interface Lease extends AsyncDisposable {
  /** Protects an image (by manifest or index digest) or a single blob, present or not. */
  add(digest: Digest): Promise<void>;
  release(): void;
}
