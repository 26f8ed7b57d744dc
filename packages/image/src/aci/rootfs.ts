import { posix } from "node:path";
import type { Layer } from "../api/image.js";
import type { ImageStore } from "../api/image-store.js";
import type { LeaseOptions } from "../api/options.js";
import type { AbortOptions } from "../api/transfer.js";
import { encodeTar, type Listing, withHardLinks } from "../build/files/content.js";
import { layeredTree } from "../build/files/layered-tree.js";
import { Pacer } from "../build/files/pacer.js";
import { type Entry, resolvePath, type Tree, walk } from "../build/files/tree.js";
import { withXattrs } from "../build/steps/copy.js";
import { ImageError } from "../errors.js";
import { type ByteString, quote, toBytes } from "../system/bytes.js";

type Options = AbortOptions & LeaseOptions;

/** Unpacks layers and returns their merged files. Needs root. */
export async function openRootfs(
  store: ImageStore,
  layers: readonly Layer[],
  { signal, lease }: Options,
): Promise<Tree> {
  return layeredTree((await store.unpack(layers, { signal, lease })).lowerDirectories);
}

/** Lists the root directory and the files that `includes` accepts, with extended attributes. */
export async function listRootfs(
  tree: Tree,
  pacer: Pacer,
  includes: (path: ByteString) => boolean = () => true,
): Promise<Listing> {
  const listing: [ByteString, Entry][] = [["/", tree.get("/")!]];
  for (const found of walk(tree, "/", includes)) {
    if (includes(found[0])) listing.push(found);
    await pacer.pause();
  }
  return withXattrs(listing);
}

/** Merges layers into one that has only the listed paths and their parent directories. */
export async function applyWhitelist(
  store: ImageStore,
  layers: readonly Layer[],
  whitelist: readonly string[],
  options: Options,
): Promise<Layer> {
  const kept = new Set(["/"]);
  for (const listed of whitelist) {
    let path = posix.resolve("/", toBytes(listed));
    for (; !kept.has(path); path = posix.dirname(path)) kept.add(path);
  }
  const pacer = new Pacer(options.signal);
  const tree = await openRootfs(store, layers, options);
  const listing = await listRootfs(tree, pacer, (path) => kept.has(path));
  return store.createLayer(encodeTar(withHardLinks(listing), pacer), options);
}

/** Returns the entry of a file that the app's `user` or `group` names by its path. */
export function ownerFile(tree: Tree, path: string): Entry {
  const entry = tree.get(resolvePath(tree, toBytes(path)));
  if (entry !== undefined) return entry;
  const message = `the app runs as the owner of ${quote(toBytes(path))}, which does not exist`;
  throw new ImageError("invalid-manifest", message);
}
