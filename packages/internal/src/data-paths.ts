/**
 * Paths below these hold no lasting data, and /etc is mounted for its configuration. Compose
 * unpacks its uploads into the cache directory, %C, before each start.
 */
const NOT_DATA = /^(?:\/(?:dev|etc|proc|run|sys|tmp|var\/run|var\/tmp)|%[tTCEV])(?:\/|$)/;

/** Containers share sockets and scratch files in volumes at these paths. */
const TEMPORARY = /^(?:\/var)?\/(?:run|tmp)(?:\/|$)/;

/** Tells whether a path of the host may hold lasting data. */
export function isDataPath(path: string): boolean {
  return !NOT_DATA.test(path);
}

/** Tells whether a container's path holds only sockets and scratch files. */
export function isTemporaryPath(path: string): boolean {
  return TEMPORARY.test(path);
}
