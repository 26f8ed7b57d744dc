import { type Identity, saveIdentity } from "./identity.js";
import type { MemberSettings } from "./options.js";

/**
 * Persists the membership status in the member's directory. The log alone cannot distinguish a
 * removed member from a joining one that has not yet applied the entry that added it.
 */
export class MembershipStatus {
  readonly #directory: string | null;
  #identity: Identity;
  #written: Promise<void> = Promise.resolve();

  constructor({ storage }: MemberSettings, identity: Identity) {
    this.#directory = storage === "memory" ? null : storage.directory;
    this.#identity = identity;
  }

  /** Whether this member had been added by log `index`. Always true for an initial member. */
  wasAddedBy(index: number): boolean {
    const { joined, memberAt } = this.#identity;
    return !joined || (memberAt !== undefined && memberAt <= index);
  }

  /** Records that this member is in the cluster as of the applied `index`. */
  async recordAdded(index: number): Promise<void> {
    const { joined, memberAt } = this.#identity;
    if (joined && memberAt === undefined) await this.#save({ memberAt: index });
  }

  /** Records that this member was removed. */
  async recordRemoved(): Promise<void> {
    await this.#save({ removed: true });
  }

  /** Resolves when all pending writes have finished. */
  async settled(): Promise<void> {
    await this.#written;
  }

  /** Serializes writes. Errors are ignored: the next start deals with an unwritable directory. */
  #save(change: Partial<Identity>): Promise<void> {
    const directory = this.#directory;
    if (directory === null) return this.#written;
    this.#identity = { ...this.#identity, ...change };
    const identity = this.#identity;
    this.#written = this.#written.then(() => saveIdentity(directory, identity)).catch(() => {});
    return this.#written;
  }
}
