import type { ProjectResourceKind } from "@flotilla/client";
import {
  projectOfBindVolume,
  projectOfStoredFile,
  storedFilePrefix,
} from "@flotilla/internal/compose";
import { isConfined } from "../../state/capabilities/confined.js";
import { withContainers } from "../../state/units/pods.js";
import type { FeatureContext } from "../feature.js";
import type { Ownership } from "./ownership.js";
import { isProjectName } from "./records.js";
import { inNamespace, type Resource, resourceId, resourcesOf } from "./resources.js";

/** The cluster's state. */
export interface AdoptionSource extends Pick<FeatureContext, "view" | "models"> {
  readonly ownership: Ownership;
}

/** A new owner record. */
export interface Assignment extends Resource {
  readonly project: string;
  /** The name is new to the project, so its earlier logs and events stay hidden. */
  readonly isNew?: boolean;
}

/** A resource, and the projects of the units that name it. The empty name stands for other units. */
export interface Usage extends Resource {
  readonly users: Set<string>;
  /** The users through units that an unlimited caller deployed. A limited one claims its names. */
  readonly trusted: Set<string>;
}

/** Returns the users of each resource that a unit names, by {@link resourceId}. */
export function usageByResource({ view, models, ownership }: AdoptionSource): Map<string, Usage> {
  const all = new Map<string, Usage>();
  const seen = new Set<string>();
  for (const [name, { value }] of view.units) {
    // Instances of one file name the same resources, unless it has specifiers.
    const file = `${name.split("@", 1)[0]} ${value.hash}`;
    if (seen.has(file)) continue;
    if (!value.content.includes("%")) seen.add(file);
    const { model, compose, folder } = models.get(name, value);
    const owner = ownership.ownerOf("unit", name) ?? "";
    // A limited caller's text cannot speak for a project.
    const isTrusted = !isConfined(value.content);
    const named = folder && !ownership.takesFolder(folder) ? undefined : compose?.project;
    const user = isTrusted ? (named ?? owner) : owner;
    const parts = new Set((model ? withContainers(model) : []).map((one) => one.name.name));
    for (const resource of model ? resourcesOf(model) : [{ kind: "unit", name } as const]) {
      // Naming a service for forward-auth must not keep it from the project that deploys it.
      if (model && resource.kind === "unit" && !parts.has(resource.name)) continue;
      const id = resourceId(resource);
      const usage = all.get(id) ?? { ...resource, users: new Set(), trusted: new Set() };
      all.set(id, usage);
      usage.users.add(user);
      if (isTrusted) usage.trusted.add(user);
    }
  }
  return all;
}

/**
 * Finds the projects and owners that follow from the files of units, for deployments that did not
 * announce themselves. A unit does not say which of its resources are external, so a project gets only
 * names in its name space that no project with a longer name could have made. A folder also gets
 * each volume that it alone mounts, whatever its name.
 */
export function planAdoption(source: AdoptionSource): {
  readonly projects: readonly string[];
  readonly assignments: readonly Assignment[];
} {
  const { view, ownership } = source;
  const usage = usageByResource(source);
  const folders = foldersOf(source);
  const deployed = [...usage.values()].flatMap(({ kind, users }) =>
    kind === "unit" ? [...users] : [],
  );
  const known = [...new Set([...deployed, ...view.records.project.keys()])].filter(isProjectName);
  known.sort((a, b) => b.length - a.length);
  const assignments: Assignment[] = [];
  const adopt = (project: string | undefined, kind: ProjectResourceKind, name: string): void => {
    if (!project || ownership.mayUse(project, kind, name)) return;
    if (ownership.project(project)?.external?.includes(resourceId({ kind, name }))) return;
    assignments.push({ project, kind, name });
  };
  const isDestroyedFolder = (project: string): boolean =>
    ownership.project(project)?.isFolder === true && !folders.has(project);
  for (const { kind, name, users, trusted } of usage.values()) {
    const owner = ownership.ownerOf(kind, name);
    const [only = ""] = users.size === 1 ? users : [];
    if (kind === "volume" && folders.has(only)) {
      const isFree = owner === undefined || isDestroyedFolder(owner);
      if (isFree && trusted.has(only) && known.includes(only)) adopt(only, kind, name);
    } else if (kind === "unit") {
      if (owner === only || !isProjectName(only) || !inNamespace(only, kind, name)) continue;
      assignments.push({ project: only, kind, name, isNew: owner !== undefined });
    } else if (owner === undefined && kind === "host") {
      if (isProjectName(only) && trusted.has(only)) adopt(only, kind, name);
    } else if (owner === undefined && kind !== "secret" && kind !== "config") {
      const maker = known.find((project) => inNamespace(project, kind, name));
      if (maker !== undefined && trusted.has(maker)) adopt(maker, kind, name);
    }
  }
  const projects = new Set(known);
  for (const { kind, name, project } of generated(view)) {
    const isPlanned = kind === "volume" && usage.get(`volume/${name}`)?.trusted.has(project);
    if (!projects.has(project) || isPlanned || ownership.ownerOf(kind, name)) continue;
    adopt(project, kind, name);
  }
  const missing = known.filter((name) => !view.records.project.has(name));
  return { projects: missing, assignments };
}

/** Returns the names of the deployed folders, except those that a Compose project has too. */
export function foldersOf({ view, models }: AdoptionSource): Set<string> {
  const files = [...view.units].map(([name, { value }]) => models.get(name, value));
  const taken = new Set(files.map(({ compose, folder }) => (folder ? "" : compose?.project)));
  return new Set(files.flatMap(({ folder }) => (folder && !taken.has(folder) ? folder : [])));
}

/** Returns the secrets, config files and volumes that Compose has generated for a project of this name. */
export function generatedFor(view: AdoptionSource["view"], project: string): Resource[] {
  // The key only names files, and no project could store one without it.
  const key = `${storedFilePrefix(project)}key`;
  return generated(view).filter((one) => one.project === project && one.name !== key);
}

/** These names are not ambiguous, because a project's name has no dot. No unit names a project's key. */
function generated({ records }: AdoptionSource["view"]): Assignment[] {
  return (["secret", "config", "volume"] as const).flatMap((kind) => {
    const projectOf = kind === "volume" ? projectOfBindVolume : projectOfStoredFile;
    return [...records[kind].keys()].flatMap((name) => {
      const project = projectOf(name);
      return project === undefined ? [] : { kind, name, project };
    });
  });
}
