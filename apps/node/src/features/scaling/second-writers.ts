// A count says nothing about data, so a request that has only a count must accept a second writer. A file that
// declares replicas beside their volume, `up --scale` and a start of a named instance do what Docker and Podman do.
import type { Consequence, ScalePlan } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import { isDataPath, isTemporaryPath } from "../../state/data/local-data.js";
import { replicasOf } from "../../state/rollouts/surge.js";
import { withContainers } from "../../state/units/pods.js";
import { type ParsedUnit, parseUnit } from "../../state/units/unit-models.js";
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

  // A source with %i differs between the instances.
  const first = parseUnit(instanceOf(template, 1), content);
  const ofSecond = writtenBy(parseUnit(instanceOf(template, 2), content));
  const shared = [...writtenBy(first)].filter(([source]) => ofSecond.has(source));
  if (shared.length === 0) return undefined;

  const service = first.isComposeService ? first.compose?.service : undefined;
  const subject = service ?? template.slice(0, template.indexOf("@") + 1);
  const places = shared.map(([, place]) => place).join(", ");
  return consequence(
    "second-writer",
    subject,
    `several containers of ${subject} would write to ${places}, which corrupts a database`,
    service === undefined
      ? "give each instance its own data, with %i in the source of the mount"
      : "keep one replica, unless the program is made to share these files",
  );
}

/** Describes the volumes and the machine's paths that a unit's containers can write to, by their source. */
function writtenBy({ model }: ParsedUnit): Map<string, string> {
  const containers = (model ? withContainers(model) : []).flatMap(
    ({ container }) => container ?? [],
  );
  const holdsData = (mount: {
    readonly readOnly?: boolean;
    readonly destination: string;
  }): boolean => !mount.readOnly && !isTemporaryPath(mount.destination);

  const written = new Map<string, string>();
  for (const { volumes, shares = [], binds } of containers) {
    const lasting = [...volumes.filter(({ tmpfs }) => tmpfs === undefined), ...shares];
    for (const { name, subpath = "", destination } of lasting.filter(holdsData)) {
      if (name !== undefined) written.set(`${name}/${subpath}`, `the volume at ${destination}`);
    }
    for (const { source } of binds.filter(holdsData)) {
      if (isDataPath(source)) written.set(source, source);
    }
  }
  return written;
}
