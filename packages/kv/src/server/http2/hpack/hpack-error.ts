/** An undecodable header block. Later blocks on the connection cannot be decoded either. */
export class HpackError extends Error {}
