/** A place where a container keeps data, as it was just before a start. */
export interface DataPlace {
  /** The path on this machine. */
  readonly source: string;
  readonly isEmpty: boolean;
  /** A named volume, whose content follows its container to another machine. */
  readonly moves: boolean;
}

/** The facts about one start of a container. */
export interface StartFacts {
  readonly data: readonly DataPlace[];
  /** A `VOLUME` of the image is in memory or in the writable layer, so it may start empty each time. */
  readonly hasVolatileData: boolean;
  /** The image has been healthy on this machine, and each place still has the data of that time. */
  readonly wasHealthyOnData: boolean;
  /** The unit has come from another machine, and has neither changed nor been healthy since. */
  readonly hasMoved: boolean;
}

/**
 * Tells whether an image starts on data on which it has not been healthy yet. Its entrypoint may then
 * initialise or upgrade that data with a temporary server, which an early health check would mistake
 * for the real one, or disturb.
 */
export function isFirstStart(start: StartFacts): boolean {
  const { data } = start;
  if (start.hasVolatileData) return true;
  if (data.length === 0 || start.wasHealthyOnData) return false;
  const hasBroughtData =
    data.some(({ isEmpty }) => !isEmpty) && data.every(({ isEmpty, moves }) => moves || !isEmpty);
  return !(start.hasMoved && hasBroughtData);
}
