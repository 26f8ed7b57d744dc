import type { Descriptor, Digest } from "../oci/types.js";

/** Options of every call that can be cancelled. */
export interface AbortOptions {
  readonly signal?: AbortSignal | undefined;
}

/** The exact bytes of a manifest or index. */
export interface RawManifest {
  readonly bytes: Uint8Array;
  /** The `Content-Type`, if the source knows it. It must agree with the document. */
  readonly mediaType?: string | undefined;
}

/** The content of a blob from some offset to its end. */
export interface BlobStream {
  readonly body: AsyncIterable<Uint8Array>;
  /** Where `body` starts: the requested offset, or 0 if the source cannot resume. */
  readonly offset: number;
}

/**
 * A place to pull from: one repository of a registry, or another machine's store.
 *
 * The store verifies all content, so a source need not hash. If a `body` fails, stalls or ends
 * early, the store calls `openBlob` again with a new offset. If a method rejects, the pull fails:
 * a source does its own authentication and request retries.
 */
export interface ImageSource {
  /** Fetches a manifest or index by tag or digest. Rejects with `not-found` if there is none. */
  getManifest(reference: string, options: AbortOptions): Promise<RawManifest>;
  /**
   * Returns the digest that a tag names, without fetching the document. If it returns undefined or
   * rejects, the store calls `getManifest`, unless the error is `unavailable` or `rate-limited`.
   */
  getDigest?(tag: string, options: AbortOptions): Promise<Digest | undefined>;
  /** Opens a layer or configuration blob. Aborting the signal must release the stream. */
  openBlob(blob: Descriptor, options: AbortOptions & { offset: number }): Promise<BlobStream>;
}

/** A place to push to: one repository of a registry. */
export interface ImageTarget {
  /** Returns true if the blob need not be uploaded. */
  hasBlob(blob: Descriptor, options: AbortOptions): Promise<boolean>;
  /** Uploads a blob. `open` reads it from an offset and may be called again for a retry. */
  putBlob(
    blob: Descriptor,
    open: (offset: number) => AsyncIterable<Uint8Array>,
    options: AbortOptions,
  ): Promise<void>;
  /** Stores a manifest under a tag or digest. It is called after all blobs are uploaded. */
  putManifest(
    reference: string,
    manifest: RawManifest & { readonly mediaType: string },
    options: AbortOptions,
  ): Promise<void>;
}

/** The state of one layer in a transfer. Byte counts are reported at most ten times a second. */
export interface ProgressEvent {
  /** The layer's blob. */
  readonly digest: Digest;
  /** `exists` (nothing to do) and `done` are final. */
  readonly status: "waiting" | "downloading" | "uploading" | "unpacking" | "exists" | "done";
  /** Bytes of the blob that the current step has processed. */
  readonly current: number;
  /** Size of the blob in bytes. */
  readonly total: number;
}

/** Options of calls that report progress. */
export interface TransferOptions extends AbortOptions {
  readonly onProgress?: ((event: ProgressEvent) => void) | undefined;
}
