import type { FindingCode, KnownFinding } from "@flotilla/client";
import { machineDown } from "@flotilla/client/internal";
import { isTrial } from "../../state/membership/trial.js";
import { PRUNE } from "./controller/back-up.js";
import { UNKNOWN, unknownHint } from "./controller/unknown-snapshots.js";
import { DAMAGED, knownDamage, VERIFY } from "./damage.js";
import { CLUSTER, type Known, listItems } from "./items.js";
import { ELSEWHERE_HINT, isOnMachine } from "./location.js";
import { lostMountsHint } from "./lost-mounts.js";
import { outdatedHint, presentError } from "./outdated.js";
import { isOverdue, type Result, scheduledSince } from "./schedule.js";
import {
  mayBeCopy,
  PAUSED_AFTER_RESTORE,
  PAUSED_IN_TRIAL,
  RESUME_HINT,
  settingsOf,
} from "./settings.js";

const RETRY_HINT = "fix the cause, then run flotilla backup run";

import { mayHoldCredentials, trustHint } from "./exposed-machines.js";
import { isUploadCopy } from "./upload-copies.js";

/** Finds failed, partial and overdue backups. A cause that affects the whole backup is reported once. */
export function backupFindings(known: Known, now: number): KnownFinding[] {
  const { view } = known;
  const settings = settingsOf(view);
  const items = listItems(known).filter(({ method }) => method !== "none");
  const findings: KnownFinding[] = [];
  const add = (
    severity: KnownFinding["severity"],
    code: FindingCode,
    what: string,
    hint: string,
  ): void => void findings.push({ severity, code, where: "cluster", what, hint });
  if (isTrial(view)) {
    add(
      "warning",
      "trial-restore",
      `this is a trial restore: ${PAUSED_IN_TRIAL} are held back`,
      RESUME_HINT,
    );
    return findings;
  }
  if (settings === undefined) {
    const hint = "run flotilla backup configure REPOSITORY --password-file FILE";
    // Nearly every project has a configuration file in place, of which its user has another copy.
    const hasData = items
      .filter((item) => !isUploadCopy(item) && !item.isOutdated)
      .some(
        (item) => !(item.isReadOnly && item.users.length > 0 && (item.path || item.isOverride)),
      );
    if (hasData) add("warning", "no-backups", "your data has no backups", hint);
    return findings;
  }
  if (mayBeCopy(view)) {
    const what = `${PAUSED_AFTER_RESTORE} are paused after the restore`;
    add("warning", "backups-paused", what, RESUME_HINT);
  }
  const resultOf = (key: string): Result | undefined => view.records.backupResult.get(key)?.value;
  const age = (result: Result | undefined): string =>
    result?.last
      ? `the last good one is from ${new Date(result.last.at).toISOString()}`
      : "there is no good one";
  const state = resultOf(CLUSTER);
  const isLate = isOverdue(settings.schedule, settings.since, state, now);
  const damage = knownDamage(view);
  if (damage !== undefined) {
    const what =
      "the repository is damaged; backups are partial until it is repaired, and none expires until it is verified";
    add("error", "backup-verify-failed", what, damage.steps);
  }
  // That finding explains the backups which the damage makes partial.
  const isExplained = damage !== undefined && state?.error === DAMAGED;
  if (state?.error !== undefined && !isExplained) {
    add("error", "backup-failed", `the backup failed: ${state.error}; ${age(state)}`, RETRY_HINT);
  } else if (isLate && !isExplained) {
    add(
      "error",
      "backup-overdue",
      `a backup is overdue; ${age(state)}`,
      "run flotilla backup status",
    );
  }
  for (const item of items) {
    const { key, name, machineName, schedule = settings.schedule } = item;
    const result = resultOf(key);
    const error = presentError(item, result);
    const since = scheduledSince(view, settings, key);
    const place = {
      severity: "error",
      where: name,
      key: machineName,
      causedBy: [machineDown(machineName)],
    } as const;
    if (item.isOutdated) {
      const what = `its backups have ended: ${error}; ${age(result)}`;
      findings.push({ ...place, code: "backup-partial", what, hint: outdatedHint(item) });
    } else if (error !== undefined) {
      if (error === state?.error) continue;
      const what = `its backup failed: ${error}; ${age(result)}`;
      const retry = result?.lostMounts ? lostMountsHint(name) : RETRY_HINT;
      const hint = mayHoldCredentials(view, item.machine) ? retry : trustHint(machineName);
      findings.push({ ...place, code: "backup-partial", what, hint });
    } else if (result && !result.missing && !isLate && isOverdue(schedule, since, result, now)) {
      const what = `its backup is overdue; ${age(result)}`;
      findings.push({ ...place, code: "backup-overdue", what, hint: "run flotilla backup status" });
    }
  }
  const exposed = items.filter(({ key, machine }) =>
    isOnMachine(view, settings, machine, resultOf(key)?.last),
  );
  if (exposed.length > 0) {
    const names = [...new Set(exposed.map(({ machineName }) => machineName))].sort().join(", ");
    const what = `the backups of the data on ${names} are on the same machine, and would be lost with it`;
    add("warning", "backups-on-same-machine", what, ELSEWHERE_HINT);
  }
  for (const { name, machineName, couldFreeze, writers } of items) {
    if (!couldFreeze || writers.length === 0) continue;
    findings.push({
      severity: "warning",
      code: "backup-stops-services",
      where: name,
      key: machineName,
      what: `each backup stops ${writers.join(", ")}, which it could freeze instead`,
      hint: "set x-flotilla: { backup: freeze } on its volume or mount, and run flotilla compose up; backup: stop keeps the stop",
    });
  }
  const [verified, pruned] = [resultOf(VERIFY)?.error, resultOf(PRUNE)?.error];
  if (damage === undefined && verified !== undefined && verified !== state?.error) {
    const hint = "fix the cause, then run flotilla backup verify";
    add("error", "backup-verify-failed", `the backups cannot be verified: ${verified}`, hint);
  }
  if (pruned !== undefined) {
    add(
      "warning",
      "backup-prune-failed",
      `expired backups were not deleted: ${pruned}`,
      RETRY_HINT,
    );
  }
  const { error, unknown = [] } = resultOf(UNKNOWN) ?? {};
  if (error !== undefined) {
    add("warning", "backup-snapshot-unknown", error, unknownHint(settings.repository, unknown));
  }
  return findings;
}
