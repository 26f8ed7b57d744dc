import type { ClusterView } from "../../state/view/cluster-view.js";
import type { ProjectRecord } from "./records.js";

/** The grants that name one resource, with its kind. Another resource may have that name later. */
const NAMED = [
  ["volumes", "volume"],
  ["secrets", "secret"],
  ["configs", "config"],
  ["networks", "network"],
  ["images", "image"],
  ["copies", "project"],
  ["imagesFrom", "project"],
] as const;

/** Returns the identity of a project, which a later one of its name does not share. */
function projectIdentity({ records }: ClusterView, name: string): string | undefined {
  const createdAt = records.project.get(name)?.value.createdAt;
  return createdAt === undefined ? undefined : `project:${name}:${createdAt}`;
}

/** A network or image without an owner is only a name, so it has no identity. */
function storedIdentity({ records }: ClusterView, id: string): string | undefined {
  const [kind, name = ""] = id.split("/");
  if (kind === "volume") {
    return records.volume.has(name) || records.volumeName.has(name) ? "stored" : undefined;
  }
  const record = kind === "secret" || kind === "config" ? records[kind].get(name) : undefined;
  return record && `stored:${record.value.createdAt}`;
}

/** A project's resource keeps its identity if the project deletes it and creates it again. */
function identityOf(view: ClusterView, id: string): string | undefined {
  const owner = /^project\/(.*)/.exec(id)?.[1] ?? view.records.owner.get(id)?.value.project;
  return (owner && projectIdentity(view, owner)) ?? storedIdentity(view, id);
}

/** Tells whether a record that gives the resource `KIND/NAME` its identity or its owner is unreadable. */
function isUnreadable(view: ClusterView, id: string): boolean {
  const [kind, name = ""] = id.split(/\/(.*)/);
  if (view.isUnreadable("owner", id)) return true;
  if (kind === "volume")
    return view.isUnreadable(kind, name) || view.isUnreadable("volumeName", name);
  const hasRecord = kind === "secret" || kind === "config" || kind === "project";
  return hasRecord && view.isUnreadable(kind, name);
}

/** Tells whether the resource `KIND/NAME` is no longer the one that the project was granted. */
export function hasLapsed(view: ClusterView, { granted }: ProjectRecord, id: string): boolean {
  const identity = granted?.[id];
  if (identity === undefined || isUnreadable(view, id)) return false;
  const [, project] = /^project:([^:]+)/.exec(identity) ?? [];
  if (project === undefined) return storedIdentity(view, id) !== identity;
  if (view.isUnreadable("project", project)) return false;
  const owner = view.records.owner.get(id)?.value.project ?? project;
  return owner !== project || projectIdentity(view, project) !== identity;
}

/**
 * Drops the grants that have lapsed, and notes the identity of each granted resource once it exists.
 * Returns the same record if nothing changes.
 */
export function withIdentities(view: ClusterView, record: ProjectRecord): ProjectRecord {
  const grants = { ...record.grants };
  const granted: Record<string, string> = {};
  for (const [field, kind] of NAMED) {
    const names = grants[field];
    if (names === undefined) continue;
    grants[field] = names.filter((name) => {
      const id = `${kind}/${name}`;
      if (hasLapsed(view, record, id)) return false;
      const identity = record.granted?.[id] ?? identityOf(view, id);
      if (identity !== undefined) granted[id] = identity;
      return true;
    });
  }
  const isSame = JSON.stringify(granted) === JSON.stringify(record.granted ?? {});
  return isSame ? record : { ...record, grants, granted };
}
