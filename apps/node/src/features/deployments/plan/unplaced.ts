/** The reason for a container that no machine can take. */
export const UNPLACED = "cannot be placed";

/** How long a container may lack a machine. One may be about to register, or to get room. */
export const UNPLACED_MS = 10_000;
