import type { BackupItemStatus, BackupStatus } from "@flotilla/client";
import { nameOfMachine } from "../../state/membership/roster.js";
import { isTrial } from "../../state/membership/trial.js";
import { VERIFY } from "./damage.js";
import { CLUSTER, type Known, listItems, listOmitted } from "./items.js";
import { isOnMachine } from "./location.js";
import { dueAt, scheduledSince } from "./schedule.js";
import { mayBeCopy, settingsOf } from "./settings.js";
import { isUploadCopy } from "./upload-copies.js";

const UNWRITTEN = "it is an upload that its container has not written to";
const MISSING = "it is missing or empty, so it is skipped";

/** The present sizes of items in bytes, by their keys. */
export type ItemSizes = Readonly<Record<string, number>>;

/** Describes the backups from the cluster's records alone. */
export function backupStatus(known: Known, sizes: ItemSizes = {}): BackupStatus {
  const { view } = known;
  const settings = settingsOf(view);
  const paused = isTrial(view);
  function progress(key: string, isWanted: boolean, own?: string): Partial<BackupItemStatus> {
    const result = view.records.backupResult.get(key)?.value;
    const isScheduled = settings !== undefined && isWanted && !paused;
    const next = isScheduled
      ? dueAt(own ?? settings.schedule, scheduledSince(view, settings, key), result)
      : undefined;
    return {
      ...(result?.last && { lastBackupAt: result.last.at }),
      ...(result?.last?.bytes !== undefined && { bytes: result.last.bytes }),
      ...(next !== undefined && { nextBackupAt: next }),
      ...(isWanted && result?.missing && { reason: MISSING }),
      ...(isWanted && result?.error !== undefined && { error: result.error }),
    };
  }
  const isMissing = (key: string): boolean =>
    view.records.backupResult.get(key)?.value.missing === true;
  const isExposed = (key: string, machine: string): boolean =>
    settings !== undefined &&
    isOnMachine(view, settings, machine, view.records.backupResult.get(key)?.value.last);
  const items = listItems(known).map(
    ({
      key,
      type,
      name,
      machine,
      machineName,
      method,
      reason,
      writers,
      outerWriters = [],
      schedule,
    }): BackupItemStatus => ({
      type,
      name,
      machineName,
      method,
      units: [...writers, ...outerWriters],
      ...(reason !== undefined && { reason }),
      ...(sizes[key] !== undefined && { sizeBytes: sizes[key] }),
      ...progress(key, method !== "none", schedule),
      ...(isUploadCopy({ type, name }) && isMissing(key)
        ? { reason: UNWRITTEN }
        : method !== "none" && isExposed(key, machine) && { onSameMachine: true }),
    }),
  );
  const omitted = listOmitted(known).map(
    ({ users, ...one }): BackupItemStatus => ({ ...one, method: "none", units: [...users] }),
  );
  const own = { type: CLUSTER, name: CLUSTER, machineName: "", method: "snapshot" } as const;
  const { last, error } = view.records.backupResult.get(VERIFY)?.value ?? {};
  return {
    ...(settings && {
      settings: {
        repository: settings.repository,
        schedule: settings.schedule,
        verifySchedule: settings.verifySchedule,
        keep: settings.keep,
        ...(settings.exclude?.length && { exclude: settings.exclude }),
        paused,
        ...(mayBeCopy(view) && { expiryPaused: true }),
      },
    }),
    ...(isTrial(view) && { trial: true }),
    items: [{ ...own, units: [], ...progress(CLUSTER, true) }, ...items, ...omitted],
    running: [...view.records.backupOperation.values()].map(({ value }) => ({
      type: value.type,
      machineName: nameOfMachine(view, value.machine),
      startedAt: value.startedAt,
    })),
    verification: { ...(last && { lastVerifiedAt: last.at }), ...(error && { error }) },
  };
}
