/** A machine's part in choosing the stored format. */
export interface FormatSupport {
  /** The newest format that its current release reads. A release on trial does not count. */
  readonly format: number;
  /** It has permission to change its release, or is changing it. */
  readonly isChanging: boolean;
}

/**
 * Returns the newest stored format that a cluster may write. It never decreases, and increases only
 * once every machine, including those that are down, has marked a release good that reads it.
 */
export function usableFormat(inUse: number, machines: readonly FormatSupport[]): number {
  if (machines.length === 0 || machines.some(({ isChanging }) => isChanging)) return inUse;
  return Math.max(inUse, Math.min(...machines.map(({ format }) => format)));
}
