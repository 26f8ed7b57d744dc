import type { Consequence, ScalePlan } from "@flotilla/client";
import { uploadConsequences, uploadsWithWrites } from "../../state/data/upload-replicas.js";
import { replicasOf } from "../../state/rollouts/surge.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { fileOf, progressOf, templateOfInstance } from "./instances.js";

/** Is greater than any result of `progressOf`. */
const WORTH_OF_WRITES = 3;

/** Returns the consequences that a plan has for the replicas' writes to their uploads. */
export function lostUploadWrites({ start, remove }: ScalePlan, view: ClusterView): Consequence[] {
  const removed = new Set(remove);
  return [...new Set([...start, ...remove].map(templateOfInstance))].flatMap((template) => {
    const content = fileOf(template, view)?.unit.content ?? "";
    const before = replicasOf(template, view);
    const started = start.filter((name) => templateOfInstance(name) === template);
    const after = [...before.filter((name) => !removed.has(name)), ...started];
    return uploadConsequences({ template, content, before, after }, view);
  });
}

/** Ranks an instance for a reduction. One that has written to an upload is removed last. */
export function worthOf(name: string, view: ClusterView): number {
  const content = view.units.get(name)?.value.content ?? "";
  const hasWrites = uploadsWithWrites(name, content, view).length > 0;
  return progressOf(name, view) + (hasWrites ? WORTH_OF_WRITES : 0);
}
