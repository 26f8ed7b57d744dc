import type { ImageErrorCode } from "../errors.js";

/**
 * A job's input passes through a ring of slots in shared memory. The caller fills a slot, stores its
 * length and increments `PRODUCED`. The worker answers with a `consumed` message.
 */
export const SLOTS = 4;
/** Index in the control array: 1 once the job should stop. */
export const ABORTED = 0;
/** Index in the control array: the number of slots filled so far. */
export const PRODUCED = 1;
/** Index in the control array: 1 once the files that the job reads are complete, or it should stop. */
export const READY = 2;
/** Index in the control array: the length of the first slot. The other lengths follow. */
export const LENGTHS = 3;
/** The slot length that ends the input. */
export const END_OF_INPUT = -1;
/** The slot length that fails the input after all earlier slots are read. */
export const INPUT_FAILED = -2;

/** Starts a job. A worker runs one at a time. */
export interface JobRequest {
  readonly name: string;
  readonly args: unknown;
  readonly control: Int32Array;
  readonly ring: SharedArrayBuffer;
}

/** A message from a worker. `done` and `failed` end the job. */
export type JobMessage =
  | { readonly type: "consumed" }
  | { readonly type: "progress"; readonly bytes: number }
  | { readonly type: "done"; readonly result: unknown }
  | {
      readonly type: "failed";
      readonly code: ImageErrorCode;
      readonly message: string;
      readonly hint: string | undefined;
      /** False if the thread must not run another job. */
      readonly reusable: boolean;
    };

/** What a job can use besides its arguments. */
export interface JobContext {
  /** The caller's stream. Reading blocks the thread. A chunk is valid until the next is read. */
  readonly input: Iterable<Buffer>;
  /** Throws if the caller has aborted the job. Jobs call it regularly and clean up after themselves. */
  throwIfAborted(): void;
  /**
   * Blocks the thread until the files that the job reads are complete (`JobOptions.ready`). Returns
   * false if the timeout comes first. Throws if the caller aborts the job.
   */
  waitUntilReady(timeoutMs?: number): boolean;
  progress(bytes: number): void;
}
