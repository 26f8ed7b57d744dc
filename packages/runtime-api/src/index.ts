/** The interface between a supervisor and the runtime that starts its processes. */

import type { Automount, AutomountEvents, AutomountSpec } from "./automount.js";
import type { Listener, ListenerSpec } from "./listener.js";
import type { KeptDescriptor, Sandbox, SandboxSpec } from "./sandbox.js";

export type * from "./automount.js";
export type * from "./container.js";
export type * from "./isolation.js";
export type * from "./limits.js";
export type * from "./listener.js";
export type * from "./process.js";
export type * from "./protection.js";
export type * from "./sandbox.js";

/** The adoptable state that an earlier client of the runtime left behind. */
export interface AdoptableState {
  /** The IDs of adoptable sandboxes. Each delivers its events after adoption. */
  readonly sandboxes: readonly string[];
  /** The values stored with `Runtime.note`. */
  readonly notes: ReadonlyMap<string, string>;
}

/**
 * Creates sandboxes and holds state that outlives their processes. Disposing of it kills all
 * processes.
 */
export interface Runtime extends AsyncDisposable {
  create(spec: SandboxSpec): Promise<Sandbox>;
  /** Present if an earlier client was killed or detached and left state behind. */
  readonly remains?: AdoptableState | undefined;
  /** Creates a socket or FIFO to pass to processes (`ProcessSpec.listeners`). */
  listen?(spec: ListenerSpec): Promise<Listener>;
  /** Creates an automount point. Absent if the kernel has no autofs. */
  automount?: ((spec: AutomountSpec, events: AutomountEvents) => Promise<Automount>) | undefined;
  /**
   * Returns the descriptors stored for a sandbox `id`, newest first, including those of an earlier
   * client. Absent if the runtime has no descriptor store.
   */
  keptDescriptors?(id: string): readonly KeptDescriptor[];
  /** Adopts a sandbox listed in `remains`. */
  adopt?(id: string): Promise<Sandbox>;
  /**
   * Stores a value for the next client, for as long as the processes live. "" deletes it. Absent if
   * the runtime does not support adoption.
   */
  note?: ((key: string, value: string) => void) | undefined;
  /**
   * Resolves when the caller may do about `costMs` of bulk work, such as reading a journal. That work shares
   * its part of the event loop with the output of sandboxes. Absent if the runtime sets no such limit.
   */
  pace?(costMs: number): Promise<void>;
  /** Disconnects without stopping anything. Use it in place of disposal. */
  detach?(): Promise<void>;
}
