/**
 * A closure keeps a unit from starting unasked after the restore of a cluster has unloaded it. It has the
 * protection that the cluster got after the backup, and ends once a start of the unit has been accepted or has succeeded.
 */
import type { Consequence } from "@flotilla/client";
import { parseUnitName } from "@flotilla/units";
import { type CommitContext, commit } from "../../engine/commit.js";
import type { Controller } from "../../engine/engine.js";
import { instancesOf } from "../../state/units/instances.js";
import type { NamedFile } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, unchanged } from "../../state/writes/registry.js";
import { type Closure, closureConsequences } from "./later-protection.js";

/** Returns all that these units would serve around the protection of their closures, if they were launched. */
export function launchConsequences(view: ClusterView, files: readonly NamedFile[]): Consequence[] {
  return files.flatMap((file) => {
    const owner = parseUnitName(file.name).template ?? file.name;
    const closure = view.records.ingressClosure.get(owner)?.value;
    return closure && !isAccepted(owner, closure, view) ? closureConsequences(file, closure) : [];
  });
}

/** Ends closures, also those of removed projects. After a failed `up`, a rollback could still return to the backup's file. */
export function closureController(
  options: CommitContext & { readonly view: ClusterView },
  hasSucceeded: (project: string) => boolean,
): Controller {
  const { keys, view } = options;
  return {
    async run(leadership) {
      for (const [owner, { value, modRevision }] of [...view.records.ingressClosure]) {
        const { project } = value;
        const found = project === undefined ? undefined : view.lookup("project", project);
        const isRemoved = found?.type === "absent";
        const isReplaced =
          launchedFiles(owner, view).length > 0 && (project === undefined || hasSucceeded(project));
        if (!isRemoved && !isReplaced && !isAccepted(owner, value, view)) continue;

        const key = keys.of("ingressClosure", owner);
        await commit(options, leadership, {
          compare: [unchanged(key, modRevision), ...(isRemoved ? [found.unchanged] : [])],
          success: [deleteOp(key)],
        });
      }
      return undefined;
    },
  };
}

/** A unit that bypasses its closure is launched only if a request has accepted that. */
function isAccepted(owner: string, closure: Closure, view: ClusterView): boolean {
  return launchedFiles(owner, view).some((file) => closureConsequences(file, closure).length > 0);
}

function launchedFiles(owner: string, view: ClusterView): NamedFile[] {
  const units = owner.includes("@.") ? instancesOf(owner, view) : [owner];
  return units.flatMap((name) => {
    const content = view.units.get(name)?.value.content;
    const isLaunched = view.desired.get(name)?.value.state === "launched";
    return isLaunched && content !== undefined ? { name, content } : [];
  });
}
