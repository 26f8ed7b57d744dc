import type { CoarseChange, InactiveTimes, UnitChange } from "./unit.js";

const WORDS = {
  starting: "Starting",
  started: "Started",
  stopping: "Stopping",
  stopped: "Stopped",
};
const OF_MOUNTS: typeof WORDS = {
  starting: "Mounting",
  started: "Mounted",
  stopping: "Unmounting",
  stopped: "Unmounted",
};
const OF_SWAPS: typeof WORDS = {
  starting: "Activating swap",
  started: "Activated swap",
  stopping: "Deactivating swap",
  stopped: "Deactivated swap",
};

/** Returns systemd's log message for a state change, or undefined if it is not worth logging. */
export function describeChange(
  name: string,
  { before, after }: CoarseChange,
  what: string,
): string | undefined {
  const words = wordsOf(name);
  const wasDown = before === "inactive" || before === "failed";
  if (after === "activating" && wasDown) return `${words.starting} ${what}...`;
  if (after === "active" && before !== "reloading" && before !== "active")
    return `${words.started} ${what}.`;
  if (after === "deactivating" && before !== "deactivating") return `${words.stopping} ${what}...`;
  return after === "inactive" && !wasDown ? `${words.stopped} ${what}.` : undefined;
}

function wordsOf(name: string): typeof WORDS {
  if (name.endsWith(".mount")) return OF_MOUNTS;
  return name.endsWith(".swap") ? OF_SWAPS : WORDS;
}

/** Returns the timestamp to record if a change leaves or enters the inactive or failed state. */
export function inactiveTimes({ before, after }: UnitChange, now: number): InactiveTimes {
  const wasAtRest = before === "inactive" || before === "failed";
  const isAtRest = after === "inactive" || after === "failed";
  if (wasAtRest === isAtRest) return {};
  return isAtRest ? { restedAt: now } : { leftRestAt: now };
}
