import { lstat } from "node:fs/promises";
import type { Image, Lease, ResolvedImage } from "../api/image.js";
import type { ImageLimits } from "../api/options.js";
import type { Semaphore } from "../concurrency/semaphore.js";
import type { SharedWork } from "../concurrency/shared-work.js";
import type { Platform } from "../oci/types.js";
import { temporaryPath } from "../system/files.js";
import type { Disk } from "../worker/jobs/disk-guard.js";
import type { WorkerPool } from "../worker/pool.js";
import { type Catalog, imageNotFound } from "./catalog.js";
import type { ContentStore } from "./content.js";
import type { Layout } from "./layout.js";
import type { Leases } from "./leases.js";

/** The parts of an open store. */
export interface StoreContext {
  readonly layout: Layout;
  readonly platform: Platform;
  readonly limits: ImageLimits;
  readonly disk: Disk;
  readonly content: ContentStore;
  readonly catalog: Catalog;
  readonly leases: Leases;
  readonly workers: WorkerPool;
  /** Serializes changes to records and leases with garbage collection. */
  readonly mutex: Semaphore;
  /** Deduplicates downloads and unpacking. */
  readonly shared: SharedWork;
  /** Bounds the worker threads of each kind. */
  readonly slots: Readonly<
    Record<"download" | "unpack" | "unpackEarly" | "pack" | "inspect", Semaphore>
  >;
}

/** One call to the store. */
export interface Operation extends StoreContext {
  /** Aborts when the caller's signal does or the store closes. */
  readonly signal: AbortSignal;
  /** Protects what the call uses, until it returns. */
  readonly lease: Lease;
}

/** Finds an image and leases it, also for the caller if `lease` is given. */
export async function holdImage(op: Operation, reference: string, lease?: Lease): Promise<Image> {
  const { digest } = op.catalog.require(reference);
  await op.lease.add(digest);
  const image = op.catalog.find(digest);
  if (image === undefined) throw imageNotFound(reference);
  await lease?.add(digest);
  return op.catalog.withTags(image);
}

/** Records and tags an image whose blobs are stored and leased. */
export async function commitImage(
  op: Operation,
  image: ResolvedImage,
  { tags, lease }: { tags: readonly string[]; lease?: Lease | undefined },
): Promise<Image> {
  await lease?.add(image.digest);
  return op.mutex.run(async () => {
    const stored = await op.catalog.add(image, new Date());
    for (const tag of tags) await op.catalog.tags.set(tag, image.digest);
    return op.catalog.withTags(stored);
  });
}

/** Runs a task with an unused temporary path, and removes whatever the task leaves there. */
export async function withTemporary<T>(
  op: Operation,
  task: (path: string) => Promise<T>,
): Promise<T> {
  const path = temporaryPath(op.layout.temporary);
  try {
    return await task(path);
  } finally {
    // What cannot be removed now is removed when the store next opens.
    await lstat(path)
      .then(() => op.workers.run("removePaths", { paths: [path] }))
      .catch(() => {});
  }
}
