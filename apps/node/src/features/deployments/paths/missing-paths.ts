import { posix } from "node:path";
import type { MachinePath } from "@flotilla/client";
import type { ContainerVolume } from "@flotilla/units";
import type { UnitDefinition } from "@flotilla/units/internal";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { factsOf, isConfinedDefinition } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { FILE_ENTRY, linkOf } from "../../volumes/index.js";

/** The parts of the daemon that look for paths on machines. */
export interface PathOptions {
  readonly view: ClusterView;
  /** Resolves to true only if the path's machine reports that it is missing. */
  readonly isPathMissing: (place: MachinePath) => Promise<boolean>;
}

/** Lists the volumes that the containers of a definition mount. */
export function volumeMountsOf(definition: UnitDefinition): ContainerVolume[] {
  const { model } = factsOf(definition);
  const models = model ? withContainers(model) : [];
  return models.flatMap(({ container }) => container?.volumes ?? []);
}

/** Describes each path in place that a definition mounts and that is gone. `isProvided` names mounts to skip. */
export async function missingPaths(
  definition: UnitDefinition,
  isProvided: (mount: ContainerVolume) => boolean,
  { view, isPathMissing }: PathOptions,
): Promise<string[]> {
  async function describe(mount: ContainerVolume): Promise<string[]> {
    const { name = "", subpath = "" } = mount;
    const link = linkOf(view, name);
    if (link === undefined || isProvided(mount)) return [];

    // A limited caller's subpath could lead through a symbolic link to any path of the machine.
    const skipsSubpath = subpath === FILE_ENTRY || isConfinedDefinition(definition);
    const path = skipsSubpath ? link.path : posix.join(link.path, subpath);
    const isMissing = await isPathMissing({ machine: link.machine, path });
    return isMissing ? [`${path} no longer exists on ${nameOfMachine(view, link.machine)}`] : [];
  }

  const problems = await Promise.all(volumeMountsOf(definition).map(describe));
  return [...new Set(problems.flat())];
}
