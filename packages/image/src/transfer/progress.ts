import type { ProgressEvent, TransferOptions } from "../api/transfer.js";
import type { ByteListener } from "../concurrency/shared-work.js";
import type { Descriptor, Digest } from "../oci/types.js";

const MIN_INTERVAL_MS = 100;

/** Turns the byte counts of one transfer into a bounded number of events. */
export class Progress {
  readonly #listener: TransferOptions["onProgress"];
  readonly #worked = new Set<Digest>();

  constructor(listener: TransferOptions["onProgress"]) {
    this.#listener = listener;
  }

  /** Announces a layer. */
  announce(layer: Descriptor): void {
    this.#emit(layer, "waiting", 0);
  }

  /** Returns the listener for one step. Its first and last counts are always reported. */
  step(layer: Descriptor, status: "downloading" | "uploading" | "unpacking"): ByteListener {
    let reportedAt = -Infinity;
    return (bytes) => {
      const now = performance.now();
      if (now - reportedAt < MIN_INTERVAL_MS && bytes < layer.size) return;
      reportedAt = now;
      this.#worked.add(layer.digest);
      this.#emit(layer, status, bytes);
    };
  }

  /** Reports that a layer is complete. */
  finish(layer: Descriptor): void {
    this.#emit(layer, this.#worked.has(layer.digest) ? "done" : "exists", layer.size);
  }

  #emit({ digest, size }: Descriptor, status: ProgressEvent["status"], current: number): void {
    try {
      this.#listener?.({ digest, status, current, total: size });
    } catch {
      // The transfer may be shared, and one caller's listener must not fail it for the others.
    }
  }
}
