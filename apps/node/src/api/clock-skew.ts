/** One request's times in milliseconds: `asked` and `answered` by our clock, the others by the peer's. */
export interface Exchange {
  readonly asked: number;
  readonly began: number;
  readonly ended: number;
  readonly answered: number;
}

/**
 * Returns how far the peer's clock is certainly ahead, or behind if negative. NTP's midpoint would
 * count a delay in one direction, such as a TLS handshake on a busy machine, as skew.
 */
export function clockSkew({ asked, began, ended, answered }: Exchange): number {
  const atLeast = ended - answered;
  const atMost = began - asked;
  return atLeast > 0 ? atLeast : Math.min(0, atMost);
}
