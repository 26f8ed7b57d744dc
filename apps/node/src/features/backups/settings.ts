import { NodeError } from "../../errors.js";
import { isTrial } from "../../state/membership/trial.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { BUMP_REVISION } from "../../store/restore-store.js";
import { SETTINGS } from "./records.js";

/** The cluster's backup settings. */
export type Settings = Records["backupSettings"];

/** Returns the settings, or undefined if backups are off. */
export function settingsOf(view: ClusterView): Settings | undefined {
  return view.records.backupSettings.get(SETTINGS)?.value;
}

/**
 * Tells whether the store was restored since the last backup. The original cluster may still be
 * running, so this one must not write to its repository. Every kind of restore skips revisions.
 */
export function isPaused(view: ClusterView): boolean {
  const record = view.records.backupSettings.get(SETTINGS);
  return (
    record !== undefined && (view.revision - record.modRevision >= BUMP_REVISION || isTrial(view))
  );
}

/** Returns the settings, and throws if backups are off. */
export function requireSettings(view: ClusterView): Settings {
  const settings = settingsOf(view);
  if (settings !== undefined) return settings;
  throw new NodeError("not-found", "backups are not configured", {
    hint: "run flotilla backup configure REPOSITORY --password-file FILE",
  });
}

/** The things that a trial restore does not do. */
export const PAUSED_IN_TRIAL = "floating addresses, alerts, pools, timers, ACME orders and backups";

/** The advice for a cluster whose backups are paused. */
export const RESUME_HINT = "if the original cluster no longer runs, run flotilla backup resume";

/** Like {@link requireSettings}, for operations that write to the repository. */
export function requireActive(view: ClusterView): Settings {
  if (!isPaused(view)) return requireSettings(view);
  throw new NodeError("volume-conflict", "backups are paused, because this cluster was restored", {
    hint: RESUME_HINT,
  });
}
