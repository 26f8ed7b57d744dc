import type { ProjectResources, Warning } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import { NodeError } from "../../errors.js";
import { type AdoptionSource, usageByResource } from "./adoption.js";
import { inNamespace, listedResources, ownedName, resourceId } from "./resources.js";

/**
 * Checks the resources that a project defines against their owners, and returns warnings. Throws
 * NodeError `project-conflict` for a name that two projects have derived from their own, such as
 * `shop_db_data` of `shop` and of `shop_db`. A name that a file spells out is shared, as in Docker,
 * and so is one that the project's units have already.
 */
export function checkDefinitions(
  source: AdoptionSource,
  project: string,
  defines: ProjectResources | undefined,
): Warning[] {
  const { ownership } = source;
  const foreign = listedResources(defines).flatMap(({ kind, name }) => {
    const owner = ownership.ownerOf(kind, name);
    if ((owner === undefined && kind !== "volume") || ownership.mayUse(project, kind, name))
      return [];
    return ownership.exists(kind, name) ? { kind, name, owner } : [];
  });
  const usage = foreign.length > 0 ? usageByResource(source) : undefined;
  return foreign.flatMap(({ kind, name, owner }) => {
    const isUsed = usage?.get(resourceId({ kind, name }))?.users.has(project);
    // It may have the data of a project that was removed.
    if (owner === undefined) {
      const fix = 'set "external: true" unless its data is this project\'s';
      return isUsed
        ? []
        : requested(`the volume ${name} exists already and belongs to no project; ${fix}`);
    }
    const fact = `the ${kind} ${ownedName(kind, name)} belongs to project ${owner}`;
    const isShareable = kind === "volume" || kind === "network";
    const isDerived = inNamespace(project, kind, name) && inNamespace(owner, kind, name);
    if (isDerived && !isUsed) {
      throw new NodeError("project-conflict", `cannot deploy project ${project}: ${fact}`, {
        hint: isShareable
          ? `give the ${kind} another name, or set "external: true" and "name: ${name}" to share it`
          : "rename the service, or choose another project name with -p",
      });
    }
    return isShareable
      ? requested(`${fact}; set "external: true" if both are meant to use it`)
      : [];
  });
}
