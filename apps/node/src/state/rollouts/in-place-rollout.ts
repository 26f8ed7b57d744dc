import { withoutRecreateMark, withRecreateMark } from "@flotilla/internal/compose";
import type { RolloutRecord, UnitRecord } from "../records.js";
import { instancesOf } from "../units/instances.js";
import { unitHash } from "../units/unit-hash.js";
import type { ClusterView } from "../view/cluster-view.js";
import { nextHistory, revisionsOf } from "./rollout-history.js";

/**
 * Returns the finished rollout that records a change in place of a template or global unit, so that the
 * unit's history lists it and the unit's rollback undoes it. Returns undefined if `file` changes nothing.
 */
export function inPlaceRollout(
  name: string,
  file: UnitRecord,
  strategy: RolloutRecord["strategy"],
  view: ClusterView,
): RolloutRecord | undefined {
  const stored = view.units.get(name);
  if (stored === undefined || stored.value.content === file.content) return undefined;

  // Rollouts distinguish versions by hash, and the new file has inherited that of the replaced one.
  // A mark gives the replaced text a hash of its own.
  const unmarked = withoutRecreateMark(stored.value.content);
  const content = withRecreateMark(unmarked, String(stored.modRevision));
  const replaced = { hash: unitHash(content), content };

  const last = view.rollouts.get(name)?.value;
  const versions = (last ? revisionsOf(name, last) : []).map((version) =>
    version.hash === file.hash ? { ...version, ...replaced } : version,
  );
  const { revision, history } = nextHistory(versions, replaced, file.hash);

  const isTemplate = name.includes("@.");
  const units = isTemplate ? instancesOf(name, view) : [name];
  return {
    hash: file.hash,
    units,
    before: Object.fromEntries([...units, name].map((unit) => [unit, replaced.hash])),
    previous: replaced.hash,
    contents: { [file.hash]: file.content, [replaced.hash]: replaced.content },
    strategy,
    // A global unit is rolled back machine by machine.
    ...(!isTemplate && { given: { over: stored.modRevision, files: {} } }),
    phase: "done",
    reason: "",
    revision,
    history,
  };
}
