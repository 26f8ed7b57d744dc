import { messageOf } from "@flotilla/internal";
import { isTrial } from "../../../state/membership/trial.js";
import { VERIFY } from "../damage.js";
import { CLUSTER, listItems } from "../items.js";
import { dueAt, scheduledSince } from "../schedule.js";
import { mayBeCopy, settingsOf } from "../settings.js";
import { backUp } from "./back-up.js";
import type { Director } from "./director.js";
import { noteRestore } from "./note-restore.js";
import { verify } from "./verify.js";

/** Starts the backup or verification that is due, on the leader. It does not wait for its end. */
export async function startWhatIsDue(director: Director, now: number): Promise<void> {
  const { view, operations, log } = director;
  if (view.records.backupOperation.size > 0) await operations.clearAbandoned();
  await noteRestore(director);
  const settings = settingsOf(view);
  if (settings === undefined || isTrial(view) || view.records.backupOperation.has("write")) return;
  const isDue = (key: string, schedule: string): boolean => {
    const result = view.records.backupResult.get(key)?.value;
    const since = scheduledSince(view, settings, key);
    return (dueAt(schedule, since, result) ?? Number.POSITIVE_INFINITY) <= now;
  };
  // An item without a record has only just appeared.
  const items = listItems(director).filter(
    ({ key, method, schedule = settings.schedule }) =>
      method !== "none" && view.records.backupItem.has(key) && isDue(key, schedule),
  );
  const silent = async (): Promise<void> => undefined;
  const warn = (error: unknown): void =>
    log.warn({ reason: messageOf(error) }, "a scheduled operation failed");
  if (items.length > 0 || isDue(CLUSTER, settings.schedule)) {
    backUp(director, items, silent).catch(warn);
  } else if (isDue(VERIFY, settings.verifySchedule) && !mayBeCopy(view)) {
    verify(director, silent).catch(warn);
  }
}
