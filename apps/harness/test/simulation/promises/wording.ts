/** The promises, as docs/reference/guarantees.md states them. The random operator uses them too. */
export const PROMISES = {
  1: "No acknowledged row is lost, except within a standby's bound or by a command that said so and was confirmed.",
  2: "Every checkpoint that `history` lists can be restored now, or is marked with the reason.",
  3: "A reboot changes nothing: the same containers run afterwards, and no finished command runs again.",
  4: "If a command exits with 0, what it said is true. The last accepted `up` is what runs.",
  5: "A failed or refused command leaves serving what was serving, unless it says otherwise.",
  6: "A request that needed a password is never answered without one, unless a command has named that.",
  7: "A clone, or any other project, changes nothing in this one: data, images or requests.",
  8: "A printed hint is accepted, and breaks none of these.",
  9: "No command or automatic action loses data, opens access or leaves requested work undone, unless the request names that consequence.",
} as const;

/** Returns the message for a broken promise. */
export function broken(promise: keyof typeof PROMISES, detail: string): string {
  return `Promise ${promise} is broken: ${PROMISES[promise]}\n${detail}`;
}
