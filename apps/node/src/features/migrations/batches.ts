import type { Change, Edit } from "./migration.js";

/** With the runner's own conditions and writes, this fits the smallest supported --max-txn-ops. */
export const EDITS_MAX = 10;
/** A third of etcd's default --max-request-bytes. A larger change is a batch by itself. */
const BYTES_MAX = 512 * 1024;

/** Joins changes, in order, into the edits of one transaction each. */
export async function* batches(changes: AsyncIterable<Change>): AsyncGenerator<Edit[]> {
  let batch: Edit[] = [];
  for await (const change of changes) {
    if (change.length > EDITS_MAX) {
      throw new Error(`a change has ${change.length} edits, but the limit is ${EDITS_MAX}`);
    }
    const joined = [...batch, ...change];
    const fits = joined.length <= EDITS_MAX && bytesOf(joined) <= BYTES_MAX;
    if (!fits && batch.length > 0) yield batch;
    batch = fits ? joined : [...change];
  }
  if (batch.length > 0) yield batch;
}

function bytesOf(edits: readonly Edit[]): number {
  const sizes = edits.map((edit) => (edit.type === "put" ? Buffer.byteLength(edit.value) : 0));
  return sizes.reduce((sum, size) => sum + size, 0);
}
