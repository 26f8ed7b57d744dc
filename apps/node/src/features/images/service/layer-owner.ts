import { open, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncPath } from "@flotilla/internal/node";
import type { LayerOwner } from "../jobs.js";

const ownerFile = (layer: string): string => join(layer, "owner.json");

/** Tells whether the writable layer in this directory was made for the same container. */
export async function isOwnedBy(layer: string, { file, created }: LayerOwner): Promise<boolean> {
  // Any other error must not pass for a missing record, because the layer would be deleted.
  const text = await readFile(ownerFile(layer), "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  // A crash may leave the file empty, before the container has started.
  if (!text?.endsWith("}")) return false;
  const recorded = JSON.parse(text) as LayerOwner;
  const isKnown = created !== undefined && recorded.created !== undefined;
  return recorded.file === file && (!isKnown || recorded.created === created);
}

/** Records a layer's owner durably. Rejects if it has one. */
export async function recordOwner(layer: string, owner: LayerOwner): Promise<void> {
  await using file = await open(ownerFile(layer), "wx");
  await file.writeFile(JSON.stringify(owner));
  await file.sync();
  for (const path of [layer, dirname(layer)]) await syncPath(path);
}

/** After this, no container continues with the layer. */
export async function forgetOwner(layer: string): Promise<void> {
  await rm(ownerFile(layer), { force: true });
}
