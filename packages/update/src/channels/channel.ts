/** The release that a channel points to. Nothing in it is trusted until `openRelease` has checked it. */
export interface Offer {
  /** Changes whenever the channel points to something else. */
  readonly id: string;
  /** Each function opens one release file. There is one file for each architecture. */
  readonly files: readonly (() => Promise<AsyncIterable<Uint8Array>>)[];
}

/** A step of an update that the channel's server is informed of. */
export type Outcome = "downloading" | "downloaded" | "complete" | "failed";

/** A server that many clusters follow. `version` is the one that the cluster runs. */
export interface ChannelSource {
  /** Returns undefined if there is no update. The signal also ends the offer's downloads. */
  check(version: string, signal: AbortSignal): Promise<Offer | undefined>;
  report?(outcome: Outcome, version: string, signal: AbortSignal): Promise<void>;
}
