import { isDeepStrictEqual } from "node:util";
import { encodeRecord } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { GuardedWrite } from "../../../state/writes/guarded-writes.js";
import { putOp } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import type { UnitGroup } from "../revisions/deployed-state.js";
import type { Judgement, Verdicts } from "./records.js";
import { versionId } from "./versions.js";

/** About 250 KiB, so that the record fits into one request with a revision. */
const VERSIONS_MAX = 4_000;

/** Returns the judgements in a project's record. */
export function storedVerdicts(project: string, view: ClusterView): Verdicts {
  const stored = view.records.verdicts.get(project)?.value;
  const { createdAt } = view.records.project.get(project)?.value ?? {};
  if (stored === undefined || stored.project !== createdAt) return new Map();
  return new Map(Object.entries(stored.versions));
}

/**
 * Returns the write that stores the judgements of the versions in `kept`, which has the newest
 * first. It has no operation if the record has them already, or is unreadable.
 */
export function verdictsWrite(
  project: string,
  verdicts: Verdicts,
  kept: readonly UnitGroup[],
  { view, keys }: Pick<FeatureContext, "view" | "keys">,
): GuardedWrite {
  const versions: Record<string, Judgement> = {};
  for (const id of [...new Set(kept.map(versionId))].slice(0, VERSIONS_MAX)) {
    const judgement = verdicts.get(id);
    if (judgement !== undefined) versions[id] = judgement;
  }

  const stored = view.lookup("verdicts", project);
  const compare = [stored.unchanged];
  const isSame = isDeepStrictEqual(Object.fromEntries(storedVerdicts(project, view)), versions);
  if (isSame || stored.type === "unreadable") return { compare, success: [] };

  const { createdAt = 0 } = view.records.project.get(project)?.value ?? {};
  const record = encodeRecord("verdicts", { project: createdAt, versions });
  return { compare, success: [putOp(keys.of("verdicts", project), record)] };
}
