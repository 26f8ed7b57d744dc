import { realpath } from "node:fs/promises";
import type { DeployContext } from "../context.js";
import type { PlannedBind } from "./planned-bind.js";

/**
 * Has the cluster refuse the writable paths in a project's folder that are another project's own, as after
 * the folder was renamed. `machine` is the one that this command runs on.
 */
export async function checkOwnPaths(
  { api }: DeployContext,
  project: string,
  machine: string | undefined,
  binds: readonly PlannedBind[],
): Promise<void> {
  const own = binds.filter(
    ({ linkedPath, isWritable, shown }) =>
      linkedPath !== undefined && isWritable && /^\.(\/|$)/.test(shown),
  );
  if (machine === undefined || own.length === 0) return;
  const paths = await Promise.all(own.map(({ source }) => realpath(source).catch(() => source)));
  await api.volumes.checkOwnPaths({ project, machine, paths });
}
