import type { Layer, Lease } from "../api/image.js";
import type { HttpTransport } from "../registry/transport.js";
import type { Variables } from "./dockerfile/expand.js";
import { layeredTree } from "./files/layered-tree.js";
import type { Pacer } from "./files/pacer.js";
import type { Spool } from "./files/spool.js";
import { EMPTY_TREE, type Tree } from "./files/tree.js";
import { cacheKey, type StageState } from "./stage-state.js";
import type { BuildOptions } from "./types.js";

/**
 * Part of every cache key. Increase it when a step's result changes for the same input. Layers of
 * version 1 may have corrupted files.
 */
const CACHE_VERSION = 2;

/** The resources of one build. */
export interface Session {
  readonly options: BuildOptions;
  readonly lease: Lease;
  readonly context: Tree;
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

/** Returns the time for new files and history entries, in seconds. */
export function nowOf({ epoch }: Session): number {
  return epoch ?? Math.floor(Date.now() / 1000);
}

/** Unpacks a stage's layers and returns their directories, top first. */
export async function lowerDirectoriesOf(
  { options: { store, signal }, lease }: Session,
  state: StageState,
): Promise<readonly string[]> {
  const layers = [...(state.parent?.layers ?? []), ...state.layers];
  if (layers.length === 0) return [];
  return (await store.unpack(layers, { lease, signal })).lowerDirectories;
}

/** Returns a stage's file system. */
export async function treeOf(session: Session, state: StageState): Promise<Tree> {
  const directories = await lowerDirectoriesOf(session, state);
  return directories.length === 0 ? EMPTY_TREE : layeredTree(directories);
}

/** Returns the cached layer for the inputs, or makes it and adds it to the cache. */
export async function cachedLayer(
  { options: { store, noCache }, lease, epoch }: Session,
  inputs: readonly unknown[],
  make: () => Promise<Layer | StepLayer>,
): Promise<StepLayer> {
  const key = cacheKey(CACHE_VERSION, epoch, ...inputs);
  const found = noCache ? undefined : await store.cachedLayer(key, { lease });
  if (found !== undefined) return { layer: found, key, cached: true };
  const made = await make();
  const result = "layer" in made ? { ...made, key } : { layer: made, key, cached: false };
  await store.cacheLayer(key, result.layer);
  return result;
}
