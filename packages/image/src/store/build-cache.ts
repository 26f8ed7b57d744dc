import type { Layer, Lease } from "../api/image.js";
import type { Operation } from "./context.js";
import { holdLayer } from "./create-image.js";

/** A hit is written to disk at most this often, so that cached builds stay fast. */
const TOUCH_INTERVAL_MS = 24 * 3_600_000;

/** Implements `ImageStore.cacheLayer`. */
export async function cacheLayer(op: Operation, key: string, layer: Layer): Promise<void> {
  await holdLayer(op, layer);
  await op.mutex.run(() => op.catalog.buildCache.set(key, { layer, usedAt: Date.now() }));
}

/** Implements `ImageStore.cachedLayer`. */
export async function cachedLayer(
  op: Operation,
  key: string,
  lease: Lease | undefined,
): Promise<Layer | undefined> {
  const entry = op.catalog.buildCache.entries.get(key);
  if (entry === undefined) return undefined;
  await op.lease.add(entry.layer.digest);
  if (!(await op.content.has(entry.layer))) return undefined;
  await lease?.add(entry.layer.digest);
  if (Date.now() - entry.usedAt > TOUCH_INTERVAL_MS) await cacheLayer(op, key, entry.layer);
  return entry.layer;
}
