import type { StoreMember } from "@flotilla/kv";
import type { Logger } from "pino";
import { NodeError } from "../errors.js";

export interface FullDiskOptions {
  readonly member: Pick<StoreMember, "status" | "local">;
  /** Where the member keeps its log. */
  readonly directory: string;
  readonly log: Logger;
}

/**
 * Watches over a member whose disk has no room for its log. It lives from a reserve of some MiB, and then hears of
 * nothing that the others write, though its heartbeats still arrive.
 */
export class FullDisk {
  readonly #options: FullDiskOptions;
  #isFull = false;

  constructor(options: FullDiskOptions) {
    this.#options = options;
  }

  /** Rejects where the store goes on without this member. */
  async follows(signal: AbortSignal): Promise<void> {
    const { member, directory, log } = this.#options;
    const isFull = member.status().diskFull;
    if (isFull !== this.#isFull) {
      this.#isFull = isFull;
      if (isFull)
        log.error(
          { directory },
          "the disk is full: free some space, or this machine will drop out of the cluster",
        );
      else log.info({ directory }, "the disk has free space again");
    }
    if (!isFull) return;
    try {
      // Answered once all is here that the others have by now.
      await member.local.get("a", { signal });
    } catch (cause) {
      throw new NodeError("failed", `no space left for the store's log in ${directory}`, { cause });
    }
  }
}
