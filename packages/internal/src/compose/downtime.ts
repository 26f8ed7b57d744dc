/** The way in which a checkpoint captures some data, as a deployment's plan has it. */
export interface PausedData {
  readonly method: "snapshot" | "copy";
  readonly pause: "freeze" | "stop";
  readonly stopsToSave?: boolean;
  readonly writers: readonly string[];
}

/** Requests wait for a frozen container, and few clients give up within this time. */
const TOLERABLE_PAUSE_MS = 5_000;

/** Returns the warning about the services that a checkpoint stops, or freezes for long. */
export function downtimeWarning(checkpoint: {
  readonly data: readonly PausedData[];
  readonly pauseMs?: number;
}): string | undefined {
  const { data, pauseMs = 0 } = checkpoint;
  const isLong = pauseMs > TOLERABLE_PAUSE_MS;
  const slow = data.filter(
    ({ method, pause }) => pause === "stop" || (isLong && method === "copy"),
  );
  const services = [...new Set(slow.flatMap(({ writers }) => writers))];
  if (services.length === 0) return undefined;
  const verb = services.length === 1 ? "does" : "do";
  const advice = adviceFor(slow, isLong);
  return `warning: ${services.join(", ")} ${verb} not serve while the data is copied; ${advice}`;
}

/** Says how some data's writers pause, such as `pauses db meanwhile`. Undefined if it has none. */
export function describePause({ writers, pause, method }: PausedData): string | undefined {
  if (writers.length === 0) return undefined;
  const verb = pause === "stop" ? "stops" : "pauses";
  const isBrief = method === "snapshot" && pause === "freeze";
  return `${verb} ${writers.join(", ")} ${isBrief ? "for a moment" : "meanwhile"}`;
}

function adviceFor(slow: readonly PausedData[], isLong: boolean): string {
  // A snapshot would lack the keys that such a Redis has not saved.
  if (slow.some(({ stopsToSave }) => stopsToSave))
    return "Redis cannot be asked to save; x-flotilla: { backup: { before: COMMAND } } on its volume, with a command that saves, freezes it instead";
  return isLong
    ? "x-flotilla: { snapshots: true } on a volume makes that pause a moment"
    : "x-flotilla: { backup: freeze } on a volume freezes its containers instead of stopping them";
}
