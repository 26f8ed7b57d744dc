import type { CopyName } from "./copies.js";

/** Names the original of a volume that is being moved, on the machine that has it. */
export type SourceRequest = readonly [machine: string, copy: CopyName, signal: AbortSignal];

type Bytes = AsyncIterable<Uint8Array>;

/** Reads the whole original while its units are stopped. */
export interface CopySource {
  /** Resolves once the source's units have stopped using it. */
  released(...request: SourceRequest): Promise<void>;
  archive(...request: SourceRequest): Promise<Bytes>;
  digest(...request: SourceRequest): Promise<string>;
}

/** Reads the original in two passes. `kept` names the files that the first pass has settled. */
export interface PrecopySource {
  /** Rejects if the source could not tell which files change afterwards. */
  liveArchive(...request: SourceRequest): Promise<Bytes>;
  fingerprints(...request: SourceRequest): Promise<Bytes>;
  /** Lets the leader stop the units. */
  precopied(...request: SourceRequest): Promise<void>;
  listing(...request: SourceRequest): Promise<Bytes>;
  restArchive(kept: Bytes, ...request: SourceRequest): Promise<Bytes>;
  restDigest(kept: Bytes, ...request: SourceRequest): Promise<string>;
}
