import type { CoarseChange, RestTimes, UnitChange } from "./unit.js";

const WORDS = {
  starting: "Starting",
  started: "Started",
  stopping: "Stopping",
  stopped: "Stopped",
};
const OF_MOUNTS: typeof WORDS = {
  ...{ starting: "Mounting", started: "Mounted", stopping: "Unmounting", stopped: "Unmounted" },
};
const OF_SWAPS: typeof WORDS = {
  ...{ starting: "Activating swap", started: "Activated swap" },
  ...{ stopping: "Deactivating swap", stopped: "Deactivated swap" },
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
export function restTimes({ before, after }: UnitChange, now: number): RestTimes {
  const rested = before === "inactive" || before === "failed";
  const rests = after === "inactive" || after === "failed";
  if (rested === rests) return {};
  return rests ? { restedAt: now } : { leftRestAt: now };
}
