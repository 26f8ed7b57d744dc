import type { Alert, AlertMessage, Finding } from "@flotilla/client";
import { machineDown } from "@flotilla/client/internal";
import type { Receiver, Tracked } from "./records.js";

/** A finding has cleared once it has been absent for this long, or for the receiver's delay if that is shorter. */
const CLEAR_MS = 60_000;
/** These bound the size of a receiver's record. Further root causes wait for a free place. */
const TRACKED_MAX = 1_000;
/** Later alerts have shorter texts and no consequences. */
const DETAILED_MAX = 100;
const BRIEF_MAX = 120;
const CONSEQUENCES_MAX = 10;
const TEXT_MAX = 400;

type Policy = Pick<Receiver, "delayMs" | "severity">;

/** The alerts of one message. */
export type Changes = Pick<AlertMessage, "firing" | "resolved" | "announcements">;

/**
 * Updates the tracked root causes with the findings of a diagnosis. A finding that comes and goes
 * counts as one that lasts, so it is sent once. `now` is in milliseconds since the epoch.
 */
export function track(
  before: readonly Tracked[],
  findings: readonly Finding[],
  policy: Policy,
  now: number,
): Tracked[] {
  const roots = rootCauses(findings, now);
  for (const [id, { severity }] of roots) {
    if (policy.severity === "error" && severity !== "error") roots.delete(id);
  }
  const kept = before.flatMap((entry): Tracked[] => {
    const { goneAt = now, ...present } = entry;
    const root = roots.get(entry.alert.id);
    roots.delete(entry.alert.id);
    if (root !== undefined) return [advance(present, root, policy, now)];
    if (entry.phase !== "pending" && mayPersist(entry.alert, findings)) return [present];
    // An earlier sender's clock may have been ahead.
    const gone = { ...entry, goneAt: Math.min(goneAt, now) };
    return entry.phase === "pending" && hasCleared(gone, policy, now) ? [] : [gone];
  });
  const added = [...roots.values()].map((alert): Tracked => ({ alert, phase: "pending" }));
  const all = [...kept, ...added];
  // No number of warnings keeps an error out.
  const isError = ({ alert }: Tracked): number => Number(alert.severity === "error");
  if (all.length > TRACKED_MAX) all.sort((a, b) => isError(b) - isError(a));
  return all.slice(0, TRACKED_MAX).map((entry, at) => (at < DETAILED_MAX ? entry : brief(entry)));
}

function shortened(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length - 1)}…` : text;
}

function brief({ alert, ...entry }: Tracked): Tracked {
  const [what, hint] = [shortened(alert.what, BRIEF_MAX), shortened(alert.hint, BRIEF_MAX)];
  return { ...entry, alert: { ...alert, what, hint, consequences: [] } };
}

/** Returns what the receiver is owed. An alert that cleared before it could be delivered is in both lists. */
export function changesOf(tracked: readonly Tracked[], policy: Policy, now: number): Changes {
  const alerts = (isIncluded: (entry: Tracked) => boolean): Alert[] =>
    tracked.filter(isIncluded).map(({ alert }) => alert);
  return {
    firing: alerts(({ phase }) => phase === "due"),
    resolved: alerts((entry) => hasCleared(entry, policy, now)),
  };
}

/** Returns the tracked root causes after the receiver has accepted a message. */
export function delivered(tracked: readonly Tracked[], { resolved }: Changes): Tracked[] {
  return tracked
    .filter(({ alert }) => !resolved.includes(alert))
    .map((entry) => (entry.phase === "due" ? { ...entry, phase: "sent" } : entry));
}

function advance(entry: Tracked, root: Alert, { delayMs }: Policy, now: number): Tracked {
  const since = Math.min(entry.alert.since, now);
  const isDue =
    entry.phase === "pending"
      ? now - since >= delayMs
      : entry.alert.severity === "warning" && root.severity === "error";
  if (isDue) return { ...entry, alert: { ...root, since }, phase: "due" };
  return { ...entry, alert: { ...entry.alert, since } };
}

function hasCleared({ goneAt }: Tracked, { delayMs }: Policy, now: number): boolean {
  return goneAt !== undefined && now - goneAt >= Math.min(delayMs, CLEAR_MS);
}

/** A finding that is now a consequence has not cleared, nor has one whose place could not be checked. */
function mayPersist({ id, where }: Alert, findings: readonly Finding[]): boolean {
  const blind = [...machineDown(where).codes, "check-failed"];
  return findings.some(
    (each) => each.id === id || (each.where === where && blind.includes(each.code)),
  );
}

/** In a diagnosis, the consequences of a root cause follow it directly. */
function rootCauses(findings: readonly Finding[], since: number): Map<string, Alert> {
  const groups: [Finding, ...Finding[]][] = [];
  for (const finding of findings) {
    if (finding.cause === undefined) groups.push([finding]);
    else groups.at(-1)?.push(finding);
  }
  const short = (text: string): string => shortened(text, TEXT_MAX);
  return new Map(
    groups.map((group) => {
      const [{ code, where, subject, id = `${code}:${where}`, what, hint }, ...rest] = group;
      const severity = group.some((each) => each.severity === "error") ? "error" : "warning";
      const consequences = rest
        .slice(0, CONSEQUENCES_MAX)
        .map((each) => short(`${each.subject ?? each.where}: ${each.what}`));
      if (rest.length > CONSEQUENCES_MAX) {
        consequences.push(`and ${rest.length - CONSEQUENCES_MAX} more; flotilla doctor shows all`);
      }
      const texts = { ...(subject && { subject }), what: short(what), hint: short(hint) };
      return [id, { id, severity, code, where, ...texts, since, consequences }];
    }),
  );
}
