import { dirname } from "node:path";
import { replaceFile } from "@flotilla/internal/node";
import type { Layer, UnpackedImage } from "../api/image.js";
import type { ImageStore } from "../api/image-store.js";
import type { ChangesOptions, LeaseOptions } from "../api/options.js";
import type { TransferOptions } from "../api/transfer.js";
import { load } from "../archive/load.js";
import { save } from "../archive/save.js";
import type { UpperOptions } from "../layer/upper-directory.js";
import { splitDigest } from "../oci/digest.js";
import { errorCode, toImageError } from "../system/failures.js";
import { temporaryPath } from "../system/files.js";
import { Progress } from "../transfer/progress.js";
import { pull } from "../transfer/pull.js";
import { push } from "../transfer/push.js";
import { pushIndex } from "../transfer/push-index.js";
import { resolveImage } from "../transfer/resolve.js";
import { cachedLayer, cacheLayer } from "./build-cache.js";
import { checkTag } from "./catalog.js";
import { holdImage, type Operation, type StoreContext } from "./context.js";
import { createImage, createLayer } from "./create-image.js";
import { prune, removeImage } from "./garbage.js";
import { historyOf } from "./history.js";
import { checkTopFirst, inBothOrders } from "./layer-order.js";
import { localSource } from "./local-source.js";
import { Operations } from "./operations.js";
import { chainOf, checkLayers, unpackLayers } from "./snapshots.js";

async function unpack(
  op: Operation,
  image: string | readonly Layer[],
  { lease, onProgress }: TransferOptions & LeaseOptions,
): Promise<UnpackedImage> {
  const layers = typeof image === "string" ? (await holdImage(op, image, lease)).layers : image;
  checkLayers(op, layers);
  for (const chainId of chainOf(layers)) await lease?.add(chainId);
  return inBothOrders(await unpackLayers(op, layers, new Progress(onProgress)));
}

/** Selects the options that can be sent to a worker thread. */
function upperOptions(options: ChangesOptions): UpperOptions {
  const { upperDirectory, lowerDirectories, exclude, unshift } = options;
  checkTopFirst(lowerDirectories);
  return { upperDirectory, lowerDirectories, exclude, unshift };
}

/** Assembles the public interface. `unlock` is called when the store has closed. */
export function createStore(context: StoreContext, unlock: () => Promise<void>): ImageStore {
  const { catalog, mutex, workers, slots } = context;
  const operations = new Operations(context);
  const run = operations.run.bind(operations);
  const change = <T>(task: () => Promise<T>): Promise<T> => run(undefined, () => mutex.run(task));
  let closed: Promise<void> | undefined;

  const store: ImageStore = {
    directory: context.layout.root,
    platform: context.platform,
    source: localSource(context),

    get: (image, { lease } = {}) =>
      run(undefined, async (op) => {
        const found = catalog.find(image);
        if (found === undefined || lease === undefined) return found && catalog.withTags(found);
        return holdImage(op, found.digest, lease).catch((error: unknown) => {
          if (errorCode(error) !== "not-found") throw error;
          return undefined;
        });
      }),
    inspect: (image, { lease } = {}) => run(undefined, (op) => holdImage(op, image, lease)),
    list: () => run(undefined, async () => catalog.images().map((i) => catalog.withTags(i))),
    history: (image) => run(undefined, async () => historyOf(catalog.require(image))),
    tag: (image, tag) =>
      change(async () => {
        checkTag(tag);
        await catalog.tags.set(tag, catalog.require(image).digest);
      }),
    untag: (tag) =>
      change(async () => {
        if (!catalog.tags.entries.has(tag)) return false;
        await catalog.tags.delete([tag]);
        return true;
      }),
    remove: (image) => run(undefined, (op) => removeImage(op, image)),
    prune: (options = {}) => run(undefined, (op) => prune(op, options, Date.now())),

    lease: () => context.leases.create(),
    pin: (name, digests) =>
      change(async () => {
        for (const digest of digests) splitDigest(digest);
        await catalog.pins.set(name, [...digests]);
      }),
    unpin: (name) => change(() => catalog.pins.delete([name])),
    pins: () => new Map(catalog.pins.entries),

    resolve: (source, reference, options = {}) =>
      run(options.signal, async (op) => (await resolveImage(op, source, reference, options)).image),
    pull: (source, reference, options = {}) =>
      run(options.signal, (op) => pull(op, source, reference, options)),
    push: (image, target, options = {}) =>
      run(options.signal, (op) => push(op, image, target, options)),
    pushIndex: (images, target, options = {}) =>
      run(options.signal, (op) => pushIndex(op, images, target, options)),
    load: (input, options = {}) => run(options.signal, (op) => load(op, input, options)),
    save: (images, { signal } = {}) => operations.stream(signal, (op) => save(op, images)),
    saveToFile: (images, path, { signal } = {}) =>
      run(signal, (op) =>
        replaceFile(path, save(op, images), { temporary: temporaryPath(dirname(path)) }).catch(
          (error) => {
            throw toImageError(error, `cannot save to ${path}`);
          },
        ),
      ),

    unpack: (image, options = {}) => run(options.signal, (op) => unpack(op, image, options)),
    readFile: ({ lowerDirectories }, path) =>
      run(undefined, ({ signal }) => {
        checkTopFirst(lowerDirectories);
        return slots.inspect.run(
          () => workers.run("readRootFile", { lowerDirectories, path }),
          signal,
        );
      }),
    changes: (options) =>
      run(options.signal, ({ signal }) =>
        slots.pack.run(() => workers.run("listChanges", upperOptions(options), { signal }), signal),
      ),
    diff: async (options) => {
      const upper = { ...upperOptions(options), maxMtimeSeconds: options.maxMtimeSeconds };
      return run(options.signal, (op) => createLayer(op, { upper }, options));
    },
    createLayer: (input, options = {}) =>
      run(options.signal, (op) => createLayer(op, { input }, options)),
    createImage: (options) => run(undefined, (op) => createImage(op, options)),
    cachedLayer: (key, { lease } = {}) => run(undefined, (op) => cachedLayer(op, key, lease)),
    cacheLayer: (key, layer) => run(undefined, (op) => cacheLayer(op, key, layer)),

    close() {
      closed ??= operations
        .close()
        .then(() => workers.close())
        .finally(unlock);
      return closed;
    },
    [Symbol.asyncDispose]: () => store.close(),
  };
  return store;
}
