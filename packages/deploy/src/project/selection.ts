import type { LoadOptions, Project } from "@flotilla/compose";

/** Loads a project's files, with a choice of services or profiles in place of the caller's. */
export type LoadProject = (choice: Pick<LoadOptions, "services" | "profiles">) => Promise<Project>;

/** A loaded project, and the services that the caller names. */
export interface Selection {
  readonly project: Project;
  readonly names: readonly string[];
  /** The named services and their dependencies. */
  readonly selected: ReadonlySet<string>;
  /** Loads the files again, for the services of inactive profiles. */
  readonly load: LoadProject;
}

/**
 * Loads the whole project, and finds the given services and their dependencies. A service's unit
 * depends on the other services, so it must not be converted from a selection.
 */
export async function selectServices(
  load: LoadProject,
  names: readonly string[],
): Promise<Selection> {
  const chosen = await load({ services: names });
  const selected = new Set(Object.keys(chosen.services));
  if (names.length === 0) return { project: chosen, names, selected, load };

  const profiles = Object.values(chosen.services).flatMap((service) => service.profiles ?? []);
  return { project: await load({ profiles }), names, selected, load };
}
