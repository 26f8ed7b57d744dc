// Carries the places of the files that a rollback has moved aside from the machines to the user.

import type { Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { nameOfMachine } from "../../../state/membership/roster.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { EARLIER } from "../machine/marks.js";
import type { Report } from "../protocol.js";
import type { CheckpointRecord, Kept, Target } from "../records.js";
import { replacedCopies } from "../targets.js";

/** The most paths that a record names for one target. */
const PATHS_MAX = 20;

/** Adds the paths that a machine has reported for `settle` to a record. */
export function withKeptFiles(
  record: CheckpointRecord,
  machine: string,
  { earlier = {} }: Report,
): CheckpointRecord {
  const added: Kept[] = [];
  for (const [name, all] of Object.entries(earlier)) {
    if (all.length === 0) continue;
    const paths = all.slice(0, PATHS_MAX);
    const more = all.length - paths.length;
    added.push(more > 0 ? { name, machine, paths, more } : { name, machine, paths });
  }
  if (added.length === 0) return record;

  const others = (record.kept ?? []).filter((kept) => kept.machine !== machine);
  return { ...record, kept: [...others, ...added] };
}

/** Tells whether a machine that is up has yet to put files of the deployment `PROJECT/ID` in place. */
export function awaitsFiles(view: ClusterView, deployment: string): boolean {
  const machines = recordsOf(view, deployment).flatMap(([, record]) => [
    ...uninstalled(record).map(({ source }) => source.machine),
    ...replacedCopies(record).map(({ machine }) => machine),
  ]);
  return machines.some((machine) => view.machines.has(machine));
}

/** Says where the deployment `PROJECT/ID` keeps the replaced files that its checkpoint lacks. */
export function keptFileWarnings(view: ClusterView, deployment: string): Warning[] {
  const warnings: Warning[] = [];
  for (const [id, record] of recordsOf(view, deployment)) {
    for (const { name, machine, paths, more } of record.kept ?? []) {
      const places = paths.join(", ") + (more ? ` and ${more} more beside them` : "");
      warnings.push(
        harmless(
          `warning: some files of ${name} are not in the checkpoint, or may still be written by another program; they are kept on ${nameOfMachine(view, machine)} as ${places}`,
        ),
      );
    }
    for (const { name, source, inPlace } of uninstalled(record)) {
      warnings.push(
        harmless(
          `warning: ${nameOfMachine(view, source.machine)} has yet to restore ${name}; the files that the checkpoint lacks will be kept beside or inside ${inPlace?.path ?? "it"}, as *${EARLIER}${id}`,
        ),
      );
    }
  }
  return warnings;
}

function recordsOf(view: ClusterView, deployment: string): [string, CheckpointRecord][] {
  const own = [...view.records.checkpoint].filter(
    ([, { value }]) => value.deployment === deployment,
  );
  return own.map(([id, { value }]) => [id, value]);
}

/** Returns the committed targets in place that their machines have not settled. */
function uninstalled({ staged }: CheckpointRecord): Target[] {
  return staged?.committed ? staged.targets.filter(({ inPlace }) => inPlace) : [];
}
