import type { Lease, TransferOptions } from "@flotilla/image";
import type { Report } from "../../../api/job-stream.js";
import type { Jobs } from "../jobs.js";

/** What a job gets besides its parameters. */
export interface JobContext {
  readonly signal: AbortSignal;
  readonly report: Report;
  readonly upload: AsyncIterable<Uint8Array>;
  /** Protects content from a concurrent prune until the job ends. */
  readonly lease: Lease;
}

/** Runs one type of job. */
export type Handler<T extends keyof Jobs> = (
  body: Jobs[T]["takes"],
  context: JobContext,
) => Promise<Jobs[T]["gives"]>;

/** A handler for each type of job. */
export type Handlers = { readonly [T in keyof Jobs]: Handler<T> };

/** Returns the store's options for a transfer that belongs to a job. */
export function transferOptions({
  signal,
  report,
  lease,
}: JobContext): TransferOptions & { readonly lease: Lease } {
  return { signal, lease, onProgress: (event) => void report({ type: "layer", ...event }) };
}
