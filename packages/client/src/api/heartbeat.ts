/** The time between a node's heartbeats during a long request, in milliseconds. */
export const HEARTBEAT_MS = 5_000;

/**
 * The time without a heartbeat after which a connection is dead, in milliseconds. It leaves room for
 * the streams of 0.7.0, which have one every 15 s.
 */
export const SILENCE_MS = 30_000;

/**
 * The option in a request's `Connection` header that asks for `102 Processing` as a heartbeat until
 * the response begins. Proxies drop such options, so one that mishandles that status never gets it.
 */
export const HEARTBEAT_OPTION = "flotilla-heartbeat";
