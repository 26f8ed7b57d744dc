import { anySignal } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";

/** A service continues after this long, and its backup fails. */
const PAUSE_MS = 15 * 60_000;

/** Runs the work for which units are paused. Its signal aborts with `signal`, or once they must continue. */
export async function withPauseLimit(
  signal: AbortSignal,
  work: (limit: AbortSignal) => Promise<void>,
): Promise<void> {
  const limit = new AbortController();
  const message = `its units would be paused for more than ${PAUSE_MS / 60_000} minutes`;
  const hint = "give the volume snapshots, or a dump command";
  const timer = setTimeout(() => limit.abort(new NodeError("failed", message, { hint })), PAUSE_MS);
  await work(anySignal([signal, limit.signal])).finally(() => clearTimeout(timer));
}
