import { readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import type { ImageStore } from "../api/image-store.js";
import type { ImageLimits, ImageStoreOptions } from "../api/options.js";
import { Semaphore } from "../concurrency/semaphore.js";
import { SharedWork } from "../concurrency/shared-work.js";
import { ImageError } from "../errors.js";
import { hostPlatform } from "../oci/platform.js";
import { toImageError } from "../system/failures.js";
import { WorkerPool } from "../worker/pool.js";
import { Catalog } from "./catalog.js";
import { ContentStore } from "./content.js";
import type { StoreContext } from "./context.js";
import { createLayout } from "./layout.js";
import { Leases } from "./leases.js";
import { lockDirectory } from "./lock.js";
import { createStore } from "./store.js";

const DEFAULT_LIMITS: ImageLimits = {
  maxBlobBytes: 16 * 2 ** 30,
  maxLayerBytes: 32 * 2 ** 30,
  maxLayerEntries: 1_000_000,
  maxLayers: 127,
  minFreeBytes: 256 * 2 ** 20,
};

function resolveLimits(given: Partial<ImageLimits> = {}): ImageLimits {
  const limits = { ...DEFAULT_LIMITS };
  for (const name of Object.keys(limits) as (keyof ImageLimits)[]) {
    limits[name] = given[name] ?? limits[name];
    if (limits[name] >= 0) continue;
    throw new ImageError("invalid-argument", `limits.${name} must be a number of at least 0`);
  }
  return limits;
}

async function createContext(directory: string, options: ImageStoreOptions): Promise<StoreContext> {
  const { platform = hostPlatform() } = options;
  const limits = resolveLimits(options.limits);
  const layout = await createLayout(directory);
  const content = new ContentStore(layout);
  const catalog = await Catalog.open(layout, content, platform);
  const workers = new WorkerPool();
  const paths = (await readdir(layout.temporary)).map((name) => join(layout.temporary, name));
  // These are left from a crash. The dead process's Perl helper may still be adding a file, hence
  // the second attempt. If that fails too, space is wasted but no other harm is done.
  const clean = (): Promise<number> => workers.run("removePaths", { paths });
  if (paths.length > 0) await clean().catch(() => clean().catch(() => {}));
  const mutex = new Semaphore(1);
  return {
    layout,
    platform,
    limits,
    disk: { directory, minFreeBytes: limits.minFreeBytes },
    content,
    catalog,
    leases: new Leases(mutex),
    workers,
    mutex,
    shared: new SharedWork(),
    slots: {
      download: new Semaphore(6),
      unpack: new Semaphore(2),
      unpackEarly: new Semaphore(3),
      pack: new Semaphore(4),
      inspect: new Semaphore(2),
    },
  };
}

/**
 * Opens the image store in a directory, and removes what an interrupted process left unfinished.
 * Rejects with `in-use` if the store is already open.
 *
 * @example
 * ```ts
 * const store = await openImageStore({ directory: "/var/lib/images" });
 * const [image] = await store.load("app.tar");
 * const { lowerDirectories } = await store.unpack(image.digest);
 * await store.close();
 * ```
 */
export async function openImageStore(options: ImageStoreOptions): Promise<ImageStore> {
  const directory = resolve(options.directory);
  let lock: Awaited<ReturnType<typeof lockDirectory>> | undefined;
  const unlock = async (): Promise<void> => lock?.close();
  try {
    await makeDirectories(directory, 0o700);
    lock = await lockDirectory(directory);
    return createStore(await createContext(directory, options), unlock);
  } catch (error) {
    await unlock();
    throw toImageError(error, `cannot open the image store ${directory}`);
  }
}
