import type { KeptDescriptor, Runtime, SentDescriptor } from "../runtime.js";
import type { HandedListener } from "../socket/socket-unit.js";

/**
 * A service's file descriptor store (sd_notify(3), "FDSTORE=1"). The runtime holds the descriptors,
 * so they survive a restart of the supervisor.
 */
export class DescriptorStore {
  readonly #runtime: Runtime;
  readonly #service: string;
  readonly #log: (message: string, priority: number) => void;

  constructor(runtime: Runtime, service: string, log: (message: string, priority: number) => void) {
    this.#runtime = runtime;
    this.#service = service;
    this.#log = log;
  }

  /** The descriptors passed to the next process, after its sockets. Newest first, as in systemd. */
  get handed(): readonly HandedListener[] {
    return this.#kept.map(({ id, name }) => ({ id, name, isStored: true }));
  }

  /** Stores descriptors, up to `most` (FileDescriptorStoreMax=). */
  async keep(
    descriptors: readonly SentDescriptor[],
    { name, untilHungUp }: { readonly name: string; readonly untilHungUp: boolean },
    most: number,
  ): Promise<void> {
    for (const descriptor of descriptors) {
      if (this.#kept.length >= most) {
        this.#log(`Cannot store more than FileDescriptorStoreMax=${most} descriptors.`, 4);
        return;
      }
      try {
        await descriptor.keep(name, untilHungUp);
      } catch (error) {
        this.#log(`Failed to store a file descriptor: ${(error as Error).message}`, 4);
      }
    }
  }

  /** Closes the descriptors with this name, or all of them. */
  remove(name?: string): void {
    for (const one of this.#kept) if (name === undefined || one.name === name) one.close();
  }

  get #kept(): readonly KeptDescriptor[] {
    return this.#runtime.keptDescriptors?.(this.#service) ?? [];
  }
}
