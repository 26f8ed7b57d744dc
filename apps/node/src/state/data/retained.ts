import type { ClusterView } from "../view/cluster-view.js";
import type { ReferenceClaim, Resource } from "./claims.js";

/** The name of a checkpoint's record is `PROJECT/ID`. */
const CHECKPOINT_ID = /^[0-9a-z]{16}$/;

/**
 * Returns the claims of kept revisions and checkpoints on images, secrets and config files. A project
 * that has no units keeps only those of the records that apply `always`.
 */
export function retainedClaims({ records, units }: ClusterView): ReferenceClaim[] {
  return [...records.retained].flatMap(([key, { value }]): ReferenceClaim[] => {
    if (!value.always && !value.units.some((unit) => units.has(unit))) return [];
    const [project = "", id = ""] = key.split("/");
    const resources = value.references as Resource[];
    if (!CHECKPOINT_ID.test(id)) {
      const hint = `flotilla compose -p ${project} history lists its revisions`;
      return [{ type: "revision", what: `project ${project}`, hint, resources }];
    }
    const compose = `flotilla compose -p ${project}`;
    const hint = `${compose} history lists its checkpoints, and ${compose} rm-checkpoint REVISION deletes one`;
    return [{ type: "checkpoint", what: `a checkpoint of project ${project}`, hint, resources }];
  });
}

/** Returns each resource that revisions or checkpoints keep, with a project that does. */
export function retainedReferences({ records, units }: ClusterView): Map<string, string> {
  const references = new Map<string, string>();
  for (const [key, { value }] of records.retained) {
    if (!value.always && !value.units.some((unit) => units.has(unit))) continue;
    for (const reference of value.references) references.set(reference, key.split("/")[0] ?? key);
  }
  return references;
}
