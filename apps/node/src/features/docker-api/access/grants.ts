// The rights that an admin has given to services. They are no part of a unit's file, so no deployment,
// rollback or copy of a project can add one.
import type { DockerRight, DockerSocketGrant, PostDockerSocketGrant } from "@flotilla/client";
import type { ClusterView } from "../../../state/view/cluster-view.js";

/** All rights that can be granted. */
export const RIGHTS = ["control", "variables"] as const;

/** A service of a Compose project. */
export type ServiceName = Pick<DockerSocketGrant, "project" | "service">;

/** Returns the name of a grant's record. */
export function grantName({ project, service, right }: PostDockerSocketGrant): string {
  return `${project}/${service}/${right}`;
}

/** Returns the rights of a service. A container without a service has none. */
export function grantedTo(name: ServiceName | undefined, { records }: ClusterView): DockerRight[] {
  if (name === undefined) return [];
  return RIGHTS.filter((right) => records.dockerGrant.has(grantName({ ...name, right })));
}

/** Lists the services that have a grant. */
export function listGrants(view: ClusterView): DockerSocketGrant[] {
  const grants = new Map<string, DockerSocketGrant>();
  for (const { value } of view.records.dockerGrant.values()) {
    const { project, service } = value;
    grants.set(`${project}/${service}`, { project, service, rights: grantedTo(value, view) });
  }
  return [...grants.values()];
}
