import { readdir, rm, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { listSegments } from "./segments.js";

/** journald's default for SystemMaxUse=. */
const SHARE_OF_FILE_SYSTEM = 0.1;

interface Usage {
  bytes: number;
  /** The segments that can be removed, oldest first. */
  readonly removable: { readonly path: string; readonly size: number }[];
}

/** Returns the default bound for all journals in `directory`, in bytes. */
export async function defaultBound(directory: string): Promise<number> {
  const { blocks, bsize } = await statfs(directory);
  // Some file systems report no size.
  return blocks * bsize * SHARE_OF_FILE_SYSTEM || Number.POSITIVE_INFINITY;
}

/**
 * Removes segments until all journals in `directory` fit in `bytesMax`. The largest journal loses its
 * oldest segment, so that a flood does not displace the logs of quiet units. Each keeps its newest one.
 */
export async function trimJournals(directory: string, bytesMax: number): Promise<void> {
  const journals: Usage[] = [];
  for (const name of await readdir(directory)) journals.push(await usageOf(join(directory, name)));
  let excess = journals.reduce((sum, { bytes }) => sum + bytes, 0) - bytesMax;
  while (excess > 0) {
    const [largest] = journals
      .filter(({ removable }) => removable.length > 0)
      .sort((a, b) => b.bytes - a.bytes);
    const oldest = largest?.removable.shift();
    if (!largest || !oldest) return;
    await rm(oldest.path, { force: true });
    largest.bytes -= oldest.size;
    excess -= oldest.size;
  }
}

async function usageOf(folder: string): Promise<Usage> {
  const segments = await Promise.all(
    (await listSegments(folder).catch(() => [])).map(async ({ path }) => {
      // Rotation may have removed it meanwhile.
      const found = await stat(path).catch(() => undefined);
      return { path, size: found?.size ?? 0 };
    }),
  );
  const bytes = segments.reduce((sum, { size }) => sum + size, 0);
  return { bytes, removable: segments.slice(0, -1) };
}
