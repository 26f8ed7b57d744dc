import { realpath } from "node:fs/promises";
import { canCopyLive } from "@flotilla/internal/tree-copy";
import { type VolumeContext, waitUntil } from "./context.js";
import type { CopyName } from "./copies.js";
import { LiveCopy } from "./live-copy/live-copy.js";
import type { LocalVolumes } from "./local-volumes.js";
import { runProgram } from "./run-program.js";
import { diskUsage } from "./sizes.js";
import { RESERVE_BYTES } from "./snapshots/pool-size.js";

/** The pause between passes while the stop is delayed, as by an image pull or a slow worker. */
const CATCH_UP_MS = 15_000;

/** One volume of a conversion on this machine. */
export interface Conversion {
  readonly plain: CopyName;
  readonly converted: CopyName;
  /** Tells whether the move keeps units from starting on the plain copy, until it is over. */
  readonly blocksStarts: () => boolean;
}

/**
 * Makes the new copy of a conversion while the units run, and completes it once they have stopped. Returns
 * false, and makes no copy, if the volume's file system does not reveal all changes.
 */
export async function convertLive(
  { view }: Pick<VolumeContext, "view">,
  local: LocalVolumes,
  { plain, converted, blocksStarts }: Conversion,
  signal: AbortSignal,
): Promise<boolean> {
  const source = await realpath(await local.expect(plain));
  if (!(await canCopyLive(source))) {
    await local.reportPrecopied(plain, converted.id, signal);
    return false;
  }
  const isReleased = (): boolean => blocksStarts() && local.usersOf(plain).length === 0;
  await local.disk.pool.reserve((await diskUsage(source, signal)) + RESERVE_BYTES);
  await local.disk.createSubvolume(converted, async (directory) => {
    const sync = (): Promise<string> => runProgram(["sync", "--file-system", directory], signal);
    await using copy = new LiveCopy(source, directory, [], signal);
    while (!isReleased()) {
      await copy.catchUp();
      // The sync during the stop then has little to write.
      await sync();
      await local.reportPrecopied(plain, converted.id, signal);
      const nextPassAt = performance.now() + CATCH_UP_MS;
      await waitUntil(view, signal, () => isReleased() || performance.now() > nextPassAt);
    }
    await copy.copyLast();
    await copy.finish();
    await sync();
  });
  return true;
}
