import { WaitDeadlines } from "../../network/index.js";
import type { BackendPlan } from "./backend-plan.js";

/** The longest that a backend is kept. After its stop, another container may get its address. */
const KEEP_MS_MAX = 2_000;
/** Caddy's previous configuration still answers the connections that it has accepted. */
const OVERLAP_MS = 200;

/**
 * Keeps a route's last backends while Caddy loads its first configuration with gates. An adopted
 * one that lacks gates would answer 503 without them, and they serve for at least a second after they have left.
 */
export class OutgoingBackends {
  readonly #deadlines = new WaitDeadlines(KEEP_MS_MAX);
  #previous: BackendPlan["folders"] = new Map();

  /**
   * Returns the addresses that awaited folders keep for now. `gatedSinceMs` is the time at which Caddy
   * got its gates, or infinity if it has none yet.
   */
  update(
    { folders, awaited }: BackendPlan,
    gatedSinceMs: number,
    nowMs: number,
  ): BackendPlan["folders"] {
    const recent = this.#deadlines.update(awaited, nowMs);
    const canWait = nowMs >= gatedSinceMs + OVERLAP_MS;
    const kept: BackendPlan["folders"] = new Map();
    for (const [folder, addresses] of this.#previous) {
      if (!canWait && recent.has(folder) && addresses.length > 0) kept.set(folder, addresses);
    }

    this.#previous = new Map([...folders, ...kept]);
    return kept;
  }
}
