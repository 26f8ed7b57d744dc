/**
 * A closure keeps a unit from starting unasked after the restore of a cluster has unloaded it. It has the
 * protection that the cluster got after the backup. A request that accepts its consequences deletes it, and
 * so does the leader once a file that has none is launched.
 */
import type { Consequence } from "@flotilla/client";
import { unaccepted } from "@flotilla/client/internal";
import { parseUnitName } from "@flotilla/units";
import { type CommitContext, commit } from "../../engine/commit.js";
import type { Controller } from "../../engine/engine.js";
import { instancesOf } from "../../state/units/instances.js";
import { podOf } from "../../state/units/pods.js";
import type { NamedFile } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, unchanged } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import { closureConsequences, timedJobOf } from "./later-protection.js";

/** Returns all that these units would serve around the protection of their closures, if they were started. */
export function launchConsequences(view: ClusterView, files: readonly NamedFile[]): Consequence[] {
  const all = [...consequencesByOwner(view, files).values()].flat();
  return [...new Map(all.map((each) => [each.name, each])).values()];
}

/** Deletes each closure that these units bypass, if `accept` names all of that. */
export async function acceptLaunch(
  { store, keys, view }: Pick<FeatureContext, "store" | "keys" | "view">,
  files: readonly NamedFile[],
  accept: readonly string[],
): Promise<void> {
  for (const [owner, consequences] of consequencesByOwner(view, files)) {
    if (consequences.length === 0 || unaccepted(consequences, accept).length > 0) continue;
    const { revision } = await store.delete(keys.of("ingressClosure", owner));
    await view.reaches(revision);
  }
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
        const launched = launchedFiles(owner, view);
        const isReplaced =
          launched.length > 0 &&
          launched.every((file) => closureConsequences(file, value).length === 0) &&
          (project === undefined || hasSucceeded(project));
        if (!isRemoved && !isReplaced) continue;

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

function consequencesByOwner(
  view: ClusterView,
  files: readonly NamedFile[],
): Map<string, Consequence[]> {
  const byOwner = new Map<string, Consequence[]>();
  if (view.records.ingressClosure.size === 0) return byOwner;
  for (const file of [...files, ...startedBy(files, view)]) {
    const owner = ownerOf(file.name);
    const closure = view.records.ingressClosure.get(owner)?.value;
    if (closure === undefined) continue;
    byOwner.getOrInsert(owner, []).push(...closureConsequences(file, closure));
  }
  return byOwner;
}

/** Returns the stored files of the containers' pods and the timers' jobs. These start even if they are not loaded. */
function startedBy(files: readonly NamedFile[], view: ClusterView): NamedFile[] {
  const given = new Set(files.map(({ name }) => name));
  return files.flatMap((file) => {
    const name = podOf(file.content)?.unit ?? timedJobOf(file);
    if (name === undefined || given.has(name) || given.has(ownerOf(name))) return [];
    const content = view.units.get(name)?.value.content;
    return content === undefined ? [] : { name, content };
  });
}

function ownerOf(unit: string): string {
  return parseUnitName(unit).template ?? unit;
}

function launchedFiles(owner: string, view: ClusterView): NamedFile[] {
  const units = owner.includes("@.") ? instancesOf(owner, view) : [owner];
  return units.flatMap((name) => {
    const content = view.units.get(name)?.value.content;
    const isLaunched = view.desired.get(name)?.value.state === "launched";
    return isLaunched && content !== undefined ? { name, content } : [];
  });
}
