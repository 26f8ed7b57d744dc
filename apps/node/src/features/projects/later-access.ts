/** Carries the revocation of grants from a cluster's last state to an older backup of it. */
import type { ClusterView } from "../../state/view/cluster-view.js";
import { coversHost, GRANT_KINDS } from "./grants.js";
import type { ProjectRecord } from "./records.js";

/** The access that a project has at one time. */
export interface ProjectAccess {
  readonly name: string;
  /** Absent if its record is unreadable. */
  readonly known?: Pick<ProjectRecord, "createdAt" | "grants"> & {
    /** The host names that were revoked, as `host/NAME`. An adopted one never had a grant. */
    readonly revokedHosts: readonly string[];
  };
}

/** Lists the projects that have or had a grant, by name. */
export function accessOfProjects(view: ClusterView): ProjectAccess[] {
  const readable = [...view.records.project].flatMap(([name, { value }]) => {
    const { createdAt, grants, external = [] } = value;
    const revokedHosts = external.filter((id) => id.startsWith("host/"));
    const hasAny = GRANT_KINDS.some((kind) => grants[kind]?.length) || revokedHosts.length > 0;
    return hasAny ? { name, known: { createdAt, grants, revokedHosts } } : [];
  });
  const unreadable = view.unreadableRecords("project").map(({ name }) => ({ name }));
  return [...readable, ...unreadable].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Returns a project's record without the grants that it lacks `later`, the names of those, and the host
 * names among its `owned` resources that it must give up.
 */
export function withoutRevoked(
  stored: ProjectRecord,
  later: ProjectAccess | undefined,
  owned: readonly string[],
): { readonly record: ProjectRecord; readonly revoked: string[]; readonly released: string[] } {
  if (later !== undefined && later.known === undefined) {
    return { record: stored, revoked: [], released: [] };
  }

  // The removal of a project revokes its grants, and a later one of its name is another.
  const same = later?.known?.createdAt === stored.createdAt ? later.known : undefined;
  const grants = { ...stored.grants };
  const revoked: string[] = [];
  for (const kind of GRANT_KINDS) {
    const before = grants[kind];
    if (before === undefined) continue;
    const remaining = before.filter((name) => same?.grants[kind]?.includes(name));
    revoked.push(...before.filter((name) => !remaining.includes(name)));
    grants[kind] = remaining;
  }

  const released = owned.filter((id) => {
    const host = /^host\/(.*)/.exec(id)?.[1];
    if (host === undefined) return false;
    const isIn = (hosts: readonly string[] = []): boolean =>
      hosts.some((grant) => coversHost(grant, host));
    const wasRevoked = isIn(stored.grants.hosts) || same?.revokedHosts.includes(id) === true;
    return wasRevoked && !isIn(same?.grants.hosts);
  });
  const external = [...new Set([...(stored.external ?? []), ...released])];
  return { record: { ...stored, grants, external }, revoked, released };
}
