/**
 * Throws on a violated invariant. This is not a `RaftError`, because no caller can handle it and
 * continuing would risk the log.
 */
export function fail(message: string): never {
  throw new Error(`raft invariant violated: ${message}`);
}
