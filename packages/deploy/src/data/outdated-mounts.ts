import type { PathEdit } from "@flotilla/client";
import type { BindPlan } from "@flotilla/compose/convert";
import { isWithin } from "@flotilla/internal";
import type { ClusterConversion } from "./cluster-conversion.js";
import type { PlannedBind } from "./planned-bind.js";

/**
 * Returns, by service, the paths in place for which its containers must be recreated although their unit
 * files are unchanged: those that were edited since they started, and those that are linked again.
 */
export function outdatedMounts(
  { conversion, paths }: ClusterConversion,
  binds: readonly Omit<PlannedBind, "isNew">[],
): ReadonlyMap<string, readonly string[]> {
  const relinked = binds.filter(({ relinkedUnits }) => relinkedUnits !== undefined);

  const outdated = new Map<string, readonly string[]>();
  for (const { service, volumes } of conversion.services) {
    const edits = paths.edits.filter((edit) => edit.service === service);
    const edited = binds.filter((bind) =>
      edits.some((edit) => isEditOf(bind, edit, conversion.binds)),
    );
    const moved = relinked.filter(({ volume }) => volumes.includes(volume));
    const shown = new Set([...edited, ...moved].map((bind) => bind.shown));
    if (shown.size > 0) outdated.set(service, [...shown]);
  }
  return outdated;
}

/** Tells whether a change is the user's edit of this path, and not data or the output of the project's services. */
function isEditOf(bind: BindPlan, edit: PathEdit, all: readonly BindPlan[]): boolean {
  const isMounted = bind.mounts.some(
    ({ service, target }) => service === edit.service && target === edit.target,
  );
  if (!isMounted) return false;
  if (edit.isReplaced) return true;
  if (!bind.isConfiguration) return false;

  const overlaps = ({ source }: BindPlan): boolean =>
    isWithin(source, bind.source) || (!bind.isFile && isWithin(bind.source, source));
  return !all.some((other) => other.isWritable && overlaps(other));
}
