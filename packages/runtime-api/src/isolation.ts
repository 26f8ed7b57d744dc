/** A restriction of a container's default system call filter. It never allows more than that filter. */
export interface SystemCallList {
  /** `allow` blocks all other calls, except the few that starting and exiting need. */
  readonly mode: "allow" | "deny";
  /** Names from syscalls(2). Unknown names are ignored. */
  readonly calls: readonly string[];
  /** The result of a blocked call: SIGSYS, or this errno. */
  readonly outcome: "kill" | number;
}

/** The restrictions that an image puts on its containers, such as the isolators of an ACI. */
export interface ImageIsolation {
  readonly memoryMaxBytes?: number;
  /** Percent of one CPU. */
  readonly cpuQuotaPercent?: number;
  /** Names such as `CAP_KILL`. */
  readonly droppedCapabilities?: readonly string[];
  readonly systemCalls?: SystemCallList;
  /** Supplementary groups of the image's user. */
  readonly groups?: readonly number[];
  /** The image's requests that have no effect, for the journal. */
  readonly notApplied: readonly string[];
}
