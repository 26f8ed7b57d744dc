import { NodeError } from "../../errors.js";
import { isTrial } from "../../state/membership/trial.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { BUMP_REVISION } from "../../store/restore-store.js";
import type { BackupContext } from "./context.js";
import type { Maker } from "./history.js";
import { SETTINGS } from "./records.js";

/** The cluster's backup settings. */
export type Settings = Records["backupSettings"];

/** Returns the settings, or undefined if backups are off. */
export function settingsOf(view: ClusterView): Settings | undefined {
  return view.records.backupSettings.get(SETTINGS)?.value;
}

/** Tells whether the store was restored since the settings were written. Every kind of restore skips revisions. */
export function hasNewRestore(view: ClusterView): boolean {
  const record = view.records.backupSettings.get(SETTINGS);
  return record !== undefined && view.revision - record.modRevision >= BUMP_REVISION;
}

/**
 * Tells whether this cluster was restored, and nobody has said that its original is gone. Expiry and
 * verification then wait, because they lock the original out of the repository.
 */
export function mayBeCopy(view: ClusterView): boolean {
  if (settingsOf(view) === undefined) return false;
  if (view.isUnreadable("backupRestores", SETTINGS)) return true;
  const { isResumed = true } = view.records.backupRestores.get(SETTINGS)?.value ?? {};
  return !isResumed || hasNewRestore(view) || isTrial(view);
}

/** Returns the tags that tell this cluster's snapshots from those of its original and its copies. */
export function makerOf({ view, config }: Pick<BackupContext, "view" | "config">): Maker {
  const times = view.records.backupRestores.get(SETTINGS)?.value.times;
  return { cluster: config["cluster-id"], ...(times && { restores: times.join(" ") }) };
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
export const PAUSED_IN_TRIAL =
  "connections of applications to the outside, floating addresses, alerts, pools, timers, ACME orders and backups";

/** The things that any restored cluster does not do. */
export const PAUSED_AFTER_RESTORE =
  "automatic image updates and the expiry and verification of backups";

/** The advice for a cluster that may be a copy. */
export const RESUME_HINT = "if the original cluster no longer runs, run flotilla backup resume";

/** Throws in a trial restore. Call it before an operation that writes to a repository. */
export function refuseInTrial(view: ClusterView): void {
  if (!isTrial(view)) return;
  throw new NodeError("volume-conflict", "a trial restore writes to no repository", {
    hint: RESUME_HINT,
  });
}
