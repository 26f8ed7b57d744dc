import type { PostRelocation } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { OPEN_TO_ALL } from "@flotilla/compose/internal";
import { callOptions, type DeployContext } from "../context.js";
import type { ClusterPaths } from "./cluster-conversion.js";
import type { DataGroup, DataUser } from "./groups.js";
import { identityOf } from "./linked-paths.js";
import type { PlannedBind } from "./planned-bind.js";
import { seedVolume } from "./seed-volume.js";

/** Links, relocates and fills the volumes of local paths. `homes` has the cluster's machine for each new one. */
export async function createVolumes(
  context: DeployContext,
  binds: readonly PlannedBind[],
  { groups, source }: ClusterPaths,
  homes: Readonly<Record<string, string>>,
): Promise<void> {
  const roots = binds.filter(({ isNew, subpath }) => isNew && subpath === undefined);
  const groupOf = ({ volume }: PlannedBind): DataGroup<DataUser> | undefined =>
    groups.find(({ volumes }) => volumes.includes(volume));
  const machineOfGroup = new Map<DataGroup<DataUser> | undefined, string>();

  // Paths of a machine come first, because the other volumes of their groups must go there too.
  for (const bind of roots) {
    context.signal?.throwIfAborted();
    const { volume, linksOn: machine, linkedPath: path, relocation } = bind;
    if (machine !== undefined && path !== undefined) {
      await context.api.volumes.link(volume, { machine, path }, callOptions(context));
      machineOfGroup.set(groupOf(bind), machine);
    }
    if (relocation !== undefined) await relocate(context, bind, relocation);
  }

  for (const bind of roots.filter(({ linkedPath }) => linkedPath === undefined)) {
    if (await startsEmpty(bind)) continue;
    const group = groupOf(bind);
    const wanted = machineOfGroup.get(group) ?? homes[bind.volume] ?? group?.homes[0]?.machine;
    const machine = await seedVolume(context, bind, wanted, source.terms);
    machineOfGroup.set(group, machine);
  }
}

async function relocate(
  context: DeployContext,
  { volume, shown }: PlannedBind,
  relocation: PostRelocation,
): Promise<void> {
  const { kept } = await context.api.volumes.relocate(volume, relocation, callOptions(context));
  if (kept === undefined || relocation.to !== "path") return;
  const text =
    relocation.prefer === "volume"
      ? `${shown} now has the data of volume ${volume}; what it had before is in ${kept}`
      : `the pinned copy of ${shown} is kept; flotilla volume rm ${kept} deletes it`;
  context.warn({ code: "data", message: harmless(text) });
}

/** Tells whether a volume needs no content: Docker too makes a missing path an empty directory of root. */
async function startsEmpty({ source, content }: PlannedBind): Promise<boolean> {
  if (OPEN_TO_ALL || content.create.length > 0) return false;
  return (await identityOf(source)) === undefined;
}
