import type { BackupItemStatus, BackupStatus } from "@flotilla/client";
import { nameOfMachine } from "../../state/membership/roster.js";
import { isTrial } from "../../state/membership/trial.js";
import { VERIFY } from "./damage.js";
import { CLUSTER, type Item, type Known, listItems, listOmitted } from "./items.js";
import { isOnMachine } from "./location.js";
import { presentError } from "./outdated.js";
import { dueAt, scheduledSince } from "./schedule.js";
import { mayBeCopy, settingsOf } from "./settings.js";
import { isUploadCopy } from "./upload-copies.js";

const UNWRITTEN = "it is an upload that its container has not written to";
const MISSING = "it is missing or empty, so it is skipped";

/** The present sizes of items in bytes, by their keys. */
export type ItemSizes = Readonly<Record<string, number>>;

/** A machine that is down does not say whether it can freeze containers, but its last backup does. */
function knownMethod({ view }: Known, { key, machine, method }: Item): Item["method"] {
  if (method !== "stop" || view.machines.has(machine)) return method;
  return view.records.backupResult.get(key)?.value.last?.method === "freeze" ? "freeze" : method;
}

/** Describes the backups from the cluster's records alone. */
export function backupStatus(known: Known, sizes: ItemSizes = {}): BackupStatus {
  const { view } = known;
  const settings = settingsOf(view);
  const paused = isTrial(view);
  function progress(
    item: Pick<Item, "key" | "schedule" | "isOutdated">,
    isWanted: boolean,
  ): Partial<BackupItemStatus> {
    const { key, schedule: own } = item;
    const result = view.records.backupResult.get(key)?.value;
    const error = presentError(item, result);
    const isScheduled = settings !== undefined && isWanted && !paused;
    const next = isScheduled
      ? dueAt(own ?? settings.schedule, scheduledSince(view, settings, key), result)
      : undefined;
    return {
      ...(result?.last && { lastBackupAt: result.last.at }),
      ...(result?.last?.bytes !== undefined && { bytes: result.last.bytes }),
      ...(next !== undefined && { nextBackupAt: next }),
      ...(isWanted && result?.missing && { reason: MISSING }),
      ...(isWanted && error !== undefined && { error }),
    };
  }
  const isMissing = (key: string): boolean =>
    view.records.backupResult.get(key)?.value.missing === true;
  const isExposed = (key: string, machine: string): boolean =>
    settings !== undefined &&
    isOnMachine(view, settings, machine, view.records.backupResult.get(key)?.value.last);
  const items = listItems(known).map((item): BackupItemStatus => {
    const { key, type, name, machine, machineName, reason } = item;
    const method = knownMethod(known, item);
    const { writers, outerWriters = [] } = item;
    return {
      type,
      name,
      machineName,
      method,
      units: [...writers, ...outerWriters],
      ...(reason !== undefined && { reason }),
      ...(sizes[key] !== undefined && { sizeBytes: sizes[key] }),
      ...progress(item, method !== "none"),
      ...(isUploadCopy({ type, name }) && isMissing(key)
        ? { reason: UNWRITTEN }
        : method !== "none" && isExposed(key, machine) && { onSameMachine: true }),
    };
  });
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
    items: [{ ...own, units: [], ...progress({ key: CLUSTER }, true) }, ...items, ...omitted],
    running: [...view.records.backupOperation.values()].map(({ value }) => ({
      type: value.type,
      machineName: nameOfMachine(view, value.machine),
      startedAt: value.startedAt,
    })),
    verification: { ...(last && { lastVerifiedAt: last.at }), ...(error && { error }) },
  };
}
