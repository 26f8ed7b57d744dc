import type { OutputChunk, ProcessExit, ProcessSpec, SandboxSpec } from "../runtime.js";

/** Options of `run`. Those that are not described here are passed on as the `ProcessSpec`. */
export interface RunOptions extends Partial<Omit<ProcessSpec, "path" | "argv" | "stdin">> {
  /** The program and its arguments. No shell reads them. */
  readonly command: readonly string[];
  /** Standard input, read no faster than the program takes it. A stream is destroyed afterwards. Default: none. */
  readonly input?: string | Uint8Array | AsyncIterable<string | Uint8Array> | undefined;
  /** Kills all processes after this many milliseconds, which include the start. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Kills all processes, and makes `run` reject with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** The sandbox's limits and other settings. Its `id` is random by default. */
  readonly sandbox?: Partial<Omit<SandboxSpec, "notify">> | undefined;
  /** If given, limits that this machine cannot enforce are reported here, and the program runs without them. */
  readonly onIgnoredLimits?: ((limits: readonly string[]) => void) | undefined;
  /** Receives the output in place of the result. If it returns a promise, the next chunk waits for it. */
  readonly onOutput?: ((chunk: OutputChunk) => unknown) | undefined;
  /** The most output that the result holds, for both streams together. Default: 16 MiB. */
  readonly maxOutputBytes?: number | undefined;
}

/** How a program ended. */
export interface RunResult {
  readonly exit: ProcessExit;
  readonly stdout: Buffer;
  readonly stderr: Buffer;
  /** True if it was killed because of `timeoutMs`. */
  readonly timedOut: boolean;
  /** True if the kernel killed it, or one of its children, for lack of memory. */
  readonly oomKilled: boolean;
}
