import type { ErrorReason } from "./api/errors.js";

/** The messages of releases up to 0.6.0, which send no reason. A new reason needs no entry here. */
const MESSAGES: readonly (readonly [ErrorReason, RegExp])[] = [
  ["no-such-route", /\bno such route: /],
  ["subnet-has-route", /\bthe subnet (\S+) of network \S+ overlaps the route to \1 /],
  ["restart-in-progress", /\ba rolling restart of \S+ is in progress$/],
  ["contention", /(too many concurrent changes|changed (concurrently|by another client))$/],
];

/** Returns the reason of an older node's error, which only its message shows. */
export function reasonInMessage(message: string): ErrorReason | undefined {
  return MESSAGES.find(([, pattern]) => pattern.test(message))?.[0];
}
