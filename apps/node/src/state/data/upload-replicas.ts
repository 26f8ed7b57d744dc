// Each replica has its own copy of an upload, so a change of their number splits or hides what one has written.
import type { Consequence } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import { UPLOAD_DIRECTORY } from "@flotilla/internal/compose";
import { nameOfMachine } from "../membership/roster.js";
import type { UploadWithWrites } from "../placement/placement-constraint.js";
import { parseUnit } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";

/** A change of the replicas of one template. */
export interface ReplicaChange {
  readonly template: string;
  /** The file that the replicas have afterwards. */
  readonly content: string;
  readonly before: readonly string[];
  readonly after: readonly string[];
}

/** Named instances are no replicas, because each may serve other clients. */
const NUMBERED = /@\d+\.\w+$/;
const SHARE =
  "to share them, use a volume, or pin the path (x-flotilla.binds, or Bind= in a folder)";
const GIVE_UP = "if they are disposable, set x-flotilla.sticky to false, or Sticky=no in a unit";

/** Returns the consequences that a change has for the recorded writes to uploads. */
export function uploadConsequences(change: ReplicaChange, view: ClusterView): Consequence[] {
  const { template, content } = change;
  if (!content.includes(UPLOAD_DIRECTORY)) return [];

  const before = new Set(change.before.filter((unit) => NUMBERED.test(unit)));
  const after = new Set(change.after.filter((unit) => NUMBERED.test(unit)));
  const { isComposeService, compose } = parseUnit(template, content);
  const service = isComposeService ? compose?.service : undefined;
  const subject = service ?? template.slice(0, template.indexOf("@") + 1);
  const writesOf = (units: Iterable<string>): UploadWithWrites[] =>
    [...units].flatMap((unit) => uploadsWithWrites(unit, content, view));
  const consequences: Consequence[] = [];

  // Replicas that all return to their own writes, as after `down`, split nothing new.
  const added = [...after.difference(before)];
  const isReturn = before.size === 0 && added.every((unit) => writesOf([unit]).length > 0);
  const [kept] = added.length > 0 && after.size > 1 && !isReturn ? writesOf(after) : [];
  if (kept !== undefined) {
    const message = `${subject} has written files to its upload at ${kept.destination}, and another replica would not see them`;
    consequences.push(consequence("split-data", subject, message, `${SHARE}; ${GIVE_UP}`));
  }

  // The first replica finds its writes again as soon as the service has any replica.
  const removed = [...before.difference(after)];
  const [left] = writesOf(removed.filter((unit) => after.size > 0 || !unit.includes("@1.")));
  if (left !== undefined) {
    const { unit, destination, directory, machine } = left;
    const message = `${unit} has written files to its upload at ${destination}, and ${subject} would no longer see them`;
    const keep = `copy the files that you need from ${directory}/content on ${nameOfMachine(view, machine)}, and accept this`;
    consequences.push(consequence("abandoned-data", subject, message, `${keep}; ${SHARE}`));
  }
  return consequences;
}

/** Returns the written copies that an instance keeps with this file. It need not exist. */
export function uploadsWithWrites(
  unit: string,
  content: string,
  view: ClusterView,
): UploadWithWrites[] {
  return view.constraints.flatMap((rule) => rule.uploadsWithWrites?.(unit, content, view) ?? []);
}
