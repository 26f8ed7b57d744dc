/** Slots begin at multiples of this by the wall clock. It divides the interval of each usual TTL above 3 s. */
const SLOT_MS = 1_500;
/** A timer may fire a little early, which must not cost the next heartbeat a whole slot. */
const EARLY_MS = 20;

/**
 * Returns the time until the last slot before a heartbeat is due, which is in `leftMs`. The store confirms
 * renewals that arrive together in one round, and that costs the managers far less. Machines whose clocks
 * differ only lose that saving.
 */
export function untilSlotMs(leftMs: number, intervalMs: number, wallClockMs: number): number {
  if (intervalMs % SLOT_MS !== 0) return leftMs;
  const dueAt = wallClockMs + leftMs + EARLY_MS;
  return dueAt - (dueAt % SLOT_MS) - wallClockMs;
}
