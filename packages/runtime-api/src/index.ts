/** The interface between a supervisor and the runtime that starts its processes. */

import type { Automount, AutomountEvents, AutomountSpec } from "./automount.js";
import type { Listener, ListenerSpec } from "./listener.js";
import type { KeptDescriptor, Sandbox, SandboxSpec } from "./sandbox.js";

export type * from "./automount.js";
export type * from "./container.js";
export type * from "./limits.js";
export type * from "./listener.js";
export type * from "./process.js";
export type * from "./protection.js";
export type * from "./sandbox.js";

/** What outlives a user of the runtime that was killed, for the one that comes after it. */
export interface RuntimeRemains {
  /** Sandboxes that were left, by their `id`; each gives its events once it was adopted. */
  readonly sandboxes: readonly string[];
  /** What was noted. */
  readonly notes: ReadonlyMap<string, string>;
}

/** Makes sandboxes, and holds what outlives the processes in them. Its disposal kills all that runs. */
export interface Runtime extends AsyncDisposable {
  create(spec: SandboxSpec): Promise<Sandbox>;
  /** There when an earlier user of the runtime left something: it was killed, or let go. */
  readonly remains?: RuntimeRemains | undefined;
  /** Makes a socket or FIFO to hand to processes (`ProcessSpec.listeners`). */
  listen?(spec: ListenerSpec): Promise<Listener>;
  /** Has a directory wait for its file system. Absent where the kernel has no autofs. */
  automount?: ((spec: AutomountSpec, events: AutomountEvents) => Promise<Automount>) | undefined;
  /**
   * What processes of a sandbox of this `id` sent and had kept, newest first, those of an earlier user of the
   * runtime included. Absent where nothing is kept.
   */
  keptDescriptors?(id: string): readonly KeptDescriptor[];
  /** Takes over a sandbox of `remains`. */
  adopt?(id: string): Promise<Sandbox>;
  /**
   * Keeps a value for the next user, for as long as the processes live; "" forgets it. Absent when
   * nothing outlives this user.
   */
  note?: ((key: string, value: string) => void) | undefined;
  /**
   * Resolves when the caller may do about `costMs` of bulk work, such as reading a journal. That work shares
   * its part of the event loop with the output of sandboxes. Absent if the runtime sets no such limit.
   */
  pace?(costMs: number): Promise<void>;
  /** Lets go of everything without stopping it, in place of disposal. */
  detach?(): Promise<void>;
}
