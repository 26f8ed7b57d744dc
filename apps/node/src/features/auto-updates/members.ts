import { formatReference, tryParseReference } from "@flotilla/image/reference";
import type { UnitModel } from "@flotilla/units";
import type { ClusterView } from "../../state/cluster-view.js";
import { hasEnded, runOf } from "../../state/run.js";
import { parseUnit } from "../../state/unit-models.js";
import { instanceLike } from "../deployments/index.js";
import type { UnitGroup } from "../projects/index.js";

/** A deployed service that has containers: an ordinary one, or one in a pod. */
export interface Member {
  readonly service: string;
  /** Its own template or global unit, or that of its pod. */
  readonly group: UnitGroup;
  readonly model: UnitModel;
  readonly content: string;
  /** Its image's canonical reference. */
  readonly reference: string | undefined;
  /** The units of its containers. */
  readonly units: readonly string[];
  /** An update must not start it. */
  readonly isStopped: boolean;
}

/** Returns the services of a project, including each one in a pod. */
export function membersOf(groups: readonly UnitGroup[], view: ClusterView): Member[] {
  return groups.flatMap((group) => {
    const { model: whole } = parseUnit(group.name, group.content);
    if (whole === undefined || group.name.endsWith(".timer")) return [];
    const isLaunched = Object.values((timerOf(group, groups) ?? group).units).includes("launched");
    const own = whole.pod?.containers ?? [{ model: whole, content: group.content }];
    return own.map(({ model, content }): Member => {
      const { name } = model.name;
      const image = tryParseReference(model.container?.image ?? "");
      const units = Object.keys(group.units).map((instance) => instanceLike(name, instance));
      // A pod stays launched while single containers of it are stopped or have finished.
      const isIdle = whole.pod !== undefined && units.every((unit) => isAtRest(unit, view));
      return {
        group,
        model,
        content,
        units,
        service: parseUnit(name, content).compose?.service ?? group.service,
        reference: image && formatReference(image),
        isStopped: !isLaunched || isIdle,
      };
    });
  });
}

/** Returns the templates and global units that deploy these services, each once. */
export function groupsOf(members: readonly Member[]): UnitGroup[] {
  return [...new Set(members.map(({ group }) => group))];
}

function timerOf({ service }: UnitGroup, groups: readonly UnitGroup[]): UnitGroup | undefined {
  return groups.find((one) => one.service === service && one.name.endsWith(".timer"));
}

function isAtRest(unit: string, view: ClusterView): boolean {
  const run = runOf(view, unit);
  return run.type === "created" || hasEnded(run);
}
