import { abortable } from "@flotilla/internal";
import { ContainerError } from "../errors.js";
import type { OutputChunk, Sandbox } from "../runtime.js";

/** Wraps a reader, so that its failure stops the run, and a stopped run does not wait for it. */
export function readerOf(
  read: (chunk: OutputChunk) => unknown,
  stop: AbortController,
): Sandbox["onOutput"] {
  return async (chunk) => {
    if (stop.signal.aborted) return;
    try {
      await abortable(Promise.resolve(read(chunk)), stop.signal);
    } catch (error) {
      stop.abort(error);
    }
  };
}

/** The output of a run, up to a limit. */
export class CollectedOutput {
  readonly #chunks = { stdout: [] as Uint8Array[], stderr: [] as Uint8Array[] };
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add({ stream, data }: OutputChunk): void {
    this.#bytes += data.length;
    if (this.#bytes > this.#bytesMax) {
      const message = `the output exceeds ${this.#bytesMax} bytes; raise maxOutputBytes, or give onOutput`;
      throw new ContainerError("too-much-output", message);
    }
    this.#chunks[stream].push(data);
  }

  of(stream: OutputChunk["stream"]): Buffer {
    return Buffer.concat(this.#chunks[stream]);
  }
}
