import type { Image, Layer, Lease } from "../api/image.js";
import type { CreateLayerOptions } from "../api/options.js";
import type { HttpTransport } from "../registry/transport.js";
import type { Variables } from "./dockerfile/expand.js";
import { layeredTree } from "./files/layered-tree.js";
import type { Pacer } from "./files/pacer.js";
import type { Spool } from "./files/spool.js";
import { EMPTY_TREE, type Entry, type Tree } from "./files/tree.js";
import { cacheKey, type StageState } from "./stage-state.js";
import type { BuildOptions } from "./types.js";

/**
 * Part of every cache key. Increase it when a step's result changes for the same input. Layers of
 * version 1 may have corrupted files.
 */
export const CACHE_VERSION = 3;

/** The annotation in which a cached layer keeps its time, so that a rebuild gives the same image. */
const CREATED = "org.opencontainers.image.created";

/** The resources of one build. */
export interface Session {
  readonly options: BuildOptions;
  readonly lease: Lease;
  readonly context: Tree;
  /** The named contexts that are directories. */
  readonly named: ReadonlyMap<string, Tree>;
  /** Base images by reference and downloads by URL, so that each is fetched once. */
  readonly images: Map<string, Promise<Image>>;
  readonly downloads: Map<string, Promise<Entry>>;
  /** A private directory that is removed when the build ends. */
  readonly scratch: string;
  readonly spool: Spool;
  readonly pacer: Pacer;
  readonly transport: HttpTransport;
  readonly buildArgs: Variables;
  readonly globalArgs: Variables;
  /** `SOURCE_DATE_EPOCH`, in seconds. */
  readonly epoch: number | undefined;
}

/** What one step can use. */
export interface StepContext extends Session {
  readonly state: StageState;
  /** Builds or fetches the stage or image that `--from` names. */
  readonly from: (word: string) => Promise<StageState>;
  readonly onOutput: (stream: "stdout" | "stderr", text: string) => void;
}

/** The layer of a step. */
export interface StepLayer {
  readonly layer: Layer;
  readonly key: string;
  readonly cached: boolean;
}

/** Formats seconds since 1970 as an RFC 3339 time. */
export function formatTime(seconds: number): string {
  return new Date(seconds * 1000).toISOString().replace(".000", "");
}

/** Returns the time at which the layer of a step was first made. */
export function createdOf(layer: Layer): string | undefined {
  return layer.annotations?.[CREATED];
}

/** Returns the stored result for a key, or else calls `load` and stores its result. */
export function loadOnce<T>(results: Map<string, T>, key: string, load: () => T): T {
  if (!results.has(key)) results.set(key, load());
  return results.get(key)!;
}

/** Returns the time for new files and layers, in seconds. */
export function nowOf({ epoch }: Session): number {
  return epoch ?? Math.floor(Date.now() / 1000);
}

/** Unpacks a stage's layers and returns their directories, top first. */
export async function lowerDirectoriesOf(
  { options: { store, signal }, lease }: Session,
  state: StageState,
): Promise<readonly string[]> {
  const layers = layersOf(state);
  return layers ? (await store.unpack(layers, { lease, signal })).lowerDirectories : [];
}

/** Returns the options for a step's new layer, which the next step or a container needs unpacked. */
export function layerOptionsOf({ options, lease, state }: StepContext): CreateLayerOptions {
  return { lease, signal: options.signal, unpackOn: layersOf(state) };
}

/** Undefined for an empty stage. A build that only copies into one needs no right to unpack. */
function layersOf({ parent, layers: added }: StageState): readonly Layer[] | undefined {
  const layers = [...(parent?.layers ?? []), ...added];
  return layers.length > 0 ? layers : undefined;
}

/** Returns a stage's file system. */
export async function treeOf(session: Session, state: StageState): Promise<Tree> {
  if (state.files !== undefined) return state.files;
  const directories = await lowerDirectoriesOf(session, state);
  return directories.length === 0 ? EMPTY_TREE : layeredTree(directories);
}

/** Returns a cache key that builds with another `cacheScope` never get. */
export function scopedKey({ options }: Session, ...parts: readonly unknown[]): string {
  const { cacheScope: scope } = options;
  return cacheKey(...(scope === undefined ? parts : [{ scope }, ...parts]));
}

/** Returns the cached layer for the inputs, or makes it and adds it to the cache. */
export async function cachedLayer(
  session: Session,
  inputs: readonly unknown[],
  make: () => Promise<Layer | StepLayer>,
): Promise<StepLayer> {
  const { lease, epoch } = session;
  const { store, noCache } = session.options;
  const key = scopedKey(session, CACHE_VERSION, epoch, ...inputs);
  const found = noCache ? undefined : await store.cachedLayer(key, { lease });
  if (found !== undefined) return { layer: found, key, cached: true };
  const made = await make();
  const annotations = { [CREATED]: formatTime(nowOf(session)) };
  const result =
    "layer" in made ? { ...made, key } : { layer: { ...made, annotations }, key, cached: false };
  await store.cacheLayer(key, result.layer);
  return result;
}
