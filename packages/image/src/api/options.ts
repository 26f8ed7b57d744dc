import type { ContainerConfig, Digest, HistoryEntry, Platform } from "../oci/types.js";
import type { IdShift, Layer, Lease } from "./image.js";
import type { AbortOptions, TransferOptions } from "./transfer.js";

/** Limits against oversized content. Exceeding one gives a `too-large` error. */
export interface ImageLimits {
  /** Size of one blob. Default: 16 GiB. */
  readonly maxBlobBytes: number;
  /** Uncompressed size of one layer. Default: 32 GiB. */
  readonly maxLayerBytes: number;
  /** Files, directories and links in one layer. Default: 1,000,000. */
  readonly maxLayerEntries: number;
  /** Layers in one image. Default: 127. */
  readonly maxLayers: number;
  /**
   * Disk space to leave free; a write that would use it fails with `no-space`. Default: 256 MiB.
   * At most 5% of the file system is reserved.
   */
  readonly minFreeBytes: number;
}

/** Options of `openImageStore`. */
export interface ImageStoreOptions {
  /** Created if missing. One process at a time can open it. */
  readonly directory: string;
  /** The platform to select from indexes. Default: this machine's. */
  readonly platform?: Platform | undefined;
  readonly limits?: Partial<ImageLimits> | undefined;
}

/** Options of calls that create or use content. */
export interface LeaseOptions {
  /** Protects the result. Without a lease, tag or pin, the next prune may remove it. */
  readonly lease?: Lease | undefined;
}

/** Options of `resolve`. */
export interface ResolveOptions extends AbortOptions {
  /** Default: the store's platform. `any` prefers that platform but accepts another. */
  readonly platform?: Platform | "any" | undefined;
  /**
   * Keeps the index, manifest and configuration until the next prune, so that a later `resolve` or
   * `pull` does not fetch them again. Default: false.
   */
  readonly cache?: boolean | undefined;
}

/** Options of `pull`. */
export interface PullOptions extends ResolveOptions, TransferOptions, LeaseOptions {
  /** A local name for the image. */
  readonly tag?: string | undefined;
  /**
   * With false, only the blobs are fetched. By default the layers are unpacked on Linux with Perl,
   * unless the process is not root and fails to write their files.
   */
  readonly unpack?: boolean | undefined;
}

/** Options of `load`. */
export interface LoadOptions extends ResolveOptions, TransferOptions, LeaseOptions {
  /** Maps each name in the archive to a local tag, or to undefined to drop it. Default: unchanged. */
  readonly mapTag?: ((name: string) => string | undefined) | undefined;
  /** Default: as for `pull`. Unpacking also verifies the layers' content. */
  readonly unpack?: boolean | undefined;
}

/** An image to save. A plain string that is a tag is also used as the name in the archive. */
export type SaveEntry = string | { readonly image: string; readonly tags: readonly string[] };

/** Options of `changes`. */
export interface ChangesOptions extends AbortOptions {
  /** The overlay's upper directory. Mount it with `redirect_dir=off,metacopy=off`. */
  readonly upperDirectory: string;
  /** The image's layers from `unpack`. Without them, every existing path counts as added. */
  readonly lowerDirectories?: readonly string[] | undefined;
  /** Absolute container paths to omit with all below them, such as mount points. */
  readonly exclude?: readonly string[] | undefined;
  /** Set this if the upper directory holds shifted owners. IDs outside the range stay unchanged. */
  readonly unshift?: IdShift | undefined;
}

/** Options of `createLayer`. */
export interface CreateLayerOptions extends AbortOptions, LeaseOptions {
  /** Also unpacks the layer above these (base first), which is faster than a later `unpack`. */
  readonly unpackOn?: readonly Layer[] | undefined;
}

/** Options of `diff`. */
export interface DiffOptions extends ChangesOptions, CreateLayerOptions {
  /** Later modification times are set to this one, in seconds since 1970 (`SOURCE_DATE_EPOCH`). */
  readonly maxMtimeSeconds?: number | undefined;
}

/** Options of `createImage`. */
export interface CreateImageOptions extends LeaseOptions {
  /** The image whose layers, history and configuration come first. Default: none (`scratch`). */
  readonly parent?: string | undefined;
  /**
   * Layers to add, lowest first. If one leaves out parent directories, and Docker would therefore lose
   * their owner or mode or a symbolic link, the image gets a copy of the layer that lists them.
   */
  readonly layers?: readonly Layer[] | undefined;
  /** Adds the layers without reading them, so that their digests never change. Default: false. */
  readonly verbatim?: boolean | undefined;
  /** Replaces the parent's container configuration as a whole. To keep it, use `extendConfig`. */
  readonly config?: ContainerConfig | undefined;
  /**
   * Changes the configuration as a Dockerfile would. Variables, labels, ports and volumes are added,
   * and other given fields replaced. A new `Entrypoint` drops the inherited `Cmd`.
   */
  readonly extendConfig?: ContainerConfig | undefined;
  /** Entries to add to the parent's history. Default: one for each new layer. */
  readonly history?: readonly HistoryEntry[] | undefined;
  /** RFC 3339 time. Other text that `Date` reads is converted, by default as UTC; the rest is left out. Default: now. */
  readonly created?: string | undefined;
  readonly author?: string | undefined;
  /** Default: the parent's platform, or the store's. */
  readonly platform?: Platform | undefined;
  readonly tags?: readonly string[] | undefined;
}

/** Options of `prune`. Pinned and leased content is always kept. */
export interface PruneOptions {
  /** Also remove tagged images, and partial downloads that are less than an hour old. */
  readonly all?: boolean | undefined;
  /** Empty the build cache. Otherwise only entries that were unused for seven days are removed. */
  readonly buildCache?: boolean | undefined;
  /** Remove the cached layers that no remaining image contains, whatever their age. */
  readonly unusedLayers?: boolean | undefined;
  /** Keep images that were stored less than this many milliseconds ago. Default: 0. */
  readonly minAgeMs?: number | undefined;
}

/** The result of `remove` and `prune`. */
export interface RemovalResult {
  readonly untagged: readonly string[];
  /** Manifest digests of the deleted images. */
  readonly deleted: readonly Digest[];
  readonly reclaimedBytes: number;
}
