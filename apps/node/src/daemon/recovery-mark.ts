import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const FILE = "recovering";

/**
 * Tells whether the cluster is recovering from a lost quorum. That takes two starts: one with
 * `--force-new-cluster`, and then an ordinary one. The lost machines return in neither.
 */
export function isRecovering(dataDirectory: string, isForced: boolean): boolean {
  return isForced || existsSync(join(dataDirectory, FILE));
}

/** Call this once the node is up. It tells the next start whether it completes a recovery. */
export function markRecovery(dataDirectory: string, isForced: boolean): void {
  const file = join(dataDirectory, FILE);
  try {
    if (isForced) writeFileSync(file, "");
    else rmSync(file, { force: true });
  } catch {
    // A full disk must not fail the start. The units of lost machines then wait for the restart grace.
  }
}
