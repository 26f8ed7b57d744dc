// One `destroy` is one deployment of each project, so that one rollback undoes it.

import type { UnitInfo } from "@flotilla/client";
import { managerWithout } from "@flotilla/client/internal";
import { nameOf } from "../cluster-units/pod-arguments.js";
import type { Context } from "../command-context.js";

/**
 * Returns a function that removes a unit together with the other arguments of its project. It resolves to
 * false if the unit must be removed singly, and rejects for all units of a project whose deployment fails.
 */
export function projectRemover(
  context: Context,
  args: readonly string[],
  known: ReadonlyMap<string, UnitInfo>,
): (unit: string) => Promise<boolean> {
  const projectOf = (unit: string): string | undefined => known.get(unit)?.compose?.project;
  const byProject = Map.groupBy(new Set(args.map(nameOf)), projectOf);
  const removals = new Map<string, Promise<string[]>>();

  return async (unit) => {
    const project = projectOf(unit);
    const units = byProject.get(project) ?? [];
    if (project === undefined || units.length < 2) return false;
    const gone = await removals.getOrInsertComputed(project, () => remove(context, project, units));
    return gone.includes(unit);
  };
}

async function remove(
  { api, consent }: Context,
  project: string,
  units: readonly string[],
): Promise<string[]> {
  if (managerWithout(await api.machines(), "deployed-revisions") !== undefined) return [];
  return consent.send((acceptance) => api.deployments.destroy(project, { units, ...acceptance }));
}
