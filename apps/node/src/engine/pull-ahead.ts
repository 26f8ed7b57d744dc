/** Has a machine fetch a unit's images while the container that the unit replaces still serves. */
export interface PullAhead {
  /**
   * Tells whether the old container may stop, and otherwise begins the fetch. That is so once the machine
   * has the images of the unit file `content`, or has failed to get them: its start then reports why.
   */
  isDone(machine: string, content: string): boolean;
}

/** Lets every container stop at once. */
export const NO_PULL_AHEAD: PullAhead = { isDone: () => true };
