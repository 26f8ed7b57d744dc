// A count says nothing about data, so a request that has only a count must accept a second writer. A file that
// declares replicas beside their volume, `up --scale` and a start of a named instance do what Docker and Podman do.
import type { Consequence, ScalePlan } from "@flotilla/client";
import { secondWriter } from "@flotilla/client/internal";
import { replicasOf } from "../../state/rollouts/surge.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { fileOf, instanceOf, templateOfInstance } from "./instances.js";

/** Returns a consequence for each template to whose data a plan adds the second writer. A third adds no harm. */
export function secondWriters({ start, remove }: ScalePlan, view: ClusterView): Consequence[] {
  const removed = new Set(remove);
  return [...Map.groupBy(start, templateOfInstance)].flatMap(([template, started]) => {
    const before = replicasOf(template, view);
    const after = new Set([...before.filter((name) => !removed.has(name)), ...started]);
    return before.length < 2 && after.size >= 2 ? (secondWriterOf(template, view) ?? []) : [];
  });
}

/** Returns the consequence that a second instance of a template has, if any. */
export function secondWriterOf(template: string, view: ClusterView): Consequence | undefined {
  const content = fileOf(template, view)?.unit.content;
  if (content === undefined) return undefined;

  const first = parseUnit(instanceOf(template, 1), content);
  const second = parseUnit(instanceOf(template, 2), content);
  const service = first.isComposeService ? first.compose?.service : undefined;
  return secondWriter(template, [first.model, second.model], service);
}
