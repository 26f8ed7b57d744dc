/**
 * Finds the state that a project would have without its failed deployments.
 *
 * That need not be one revision. If `web` has failed and `worker` is updated afterwards, every
 * revision with the new `worker` also has the failed `web`.
 */
import { importServices } from "../declaration/from-units.js";
import { deployedUnit, type ServiceSpec } from "../declaration/records.js";
import type { UnitGroup } from "./deployed-state.js";
import type { StoredRevision } from "./revision-log.js";
import { hasFailed, unfitServices } from "./worked.js";

/** A revision in which some services may have the version of a later one. */
export interface AmendedRevision extends StoredRevision {
  /** The number of that later revision, by service. */
  readonly amendments?: ReadonlyMap<string, number>;
}

/**
 * Returns the newest successful revision whose versions are good, with the good versions that
 * successful deployments have brought since. Returns undefined if there is no such revision.
 * `needsNoVerdict` lists the services of a revision that may have any version.
 */
export function lastGoodState(
  project: string,
  known: readonly StoredRevision[],
  needsNoVerdict: (revision: StoredRevision) => readonly string[] = () => [],
): AmendedRevision | undefined {
  const base = known.findLast((revision) => isFit(revision, known, needsNoVerdict(revision)));
  if (base === undefined) return undefined;

  const laterSuccesses = known.filter(
    ({ revision, cause, outcome }) => revision > base.revision && cause !== "found" && !outcome,
  );
  let state: AmendedRevision = base;
  for (const later of laterSuccesses) state = amend(project, state, later);
  return state;
}

/** Tells whether a revision was deployed successfully, and has good versions except of `ignored`. */
export function isFit(
  revision: StoredRevision,
  known: readonly StoredRevision[],
  ignored: readonly string[],
): boolean {
  if (hasFailed(revision.revision, known)) return false;
  return unfitServices(revision).every((service) => ignored.includes(service));
}

/** Gives `state` the services that a later revision has changed, if their versions are good. */
function amend(project: string, state: AmendedRevision, later: StoredRevision): AmendedRevision {
  const oldServices = servicesOf(project, state);
  const newServices = servicesOf(project, later);
  const unfit = unfitServices(later);
  const working = later.changed.filter((service) => !unfit.includes(service));
  const taken = withCompanions(working, oldServices, newServices);

  // A service that was removed returns if one of the old versions depends on it.
  const staying = oldServices.filter(({ service }) => !taken.has(service));
  for (const { service } of staying.flatMap(({ dependsOn }) => dependsOn)) {
    if (!findService(newServices, service)) taken.delete(service);
  }

  const merge = <Item extends ServiceSpec | UnitGroup>(
    older: readonly Item[],
    newer: readonly Item[],
  ): Item[] => [
    ...older.filter(({ service }) => !taken.has(service)),
    ...newer.filter(({ service }) => taken.has(service)),
  ];
  const amendments = new Map(state.amendments);
  for (const service of taken) {
    if (findService(newServices, service)) amendments.set(service, later.revision);
    else amendments.delete(service);
  }

  return {
    ...state,
    groups: merge(state.groups, later.groups),
    volumes: [...new Set([...state.volumes, ...later.volumes])],
    ...(state.spec && { spec: { ...state.spec, services: merge(oldServices, newServices) } }),
    amendments,
  };
}

/** Adds the services that must come along: members of the same pod, and new dependencies. */
function withCompanions(
  names: readonly string[],
  oldServices: readonly ServiceSpec[],
  newServices: readonly ServiceSpec[],
): Set<string> {
  const all = new Set(names);
  // The loop also visits the services that it adds.
  for (const name of all) {
    const dependencies = findService(newServices, name)?.dependsOn ?? [];
    const companions = [
      ...podMembers(oldServices, name),
      ...podMembers(newServices, name),
      ...dependencies.filter(
        ({ service, optional }) => !optional && !findService(oldServices, service),
      ),
    ];
    for (const { service } of companions) all.add(service);
  }
  return all;
}

function podMembers(services: readonly ServiceSpec[], name: string): ServiceSpec[] {
  const member = findService(services, name);
  if (member === undefined) return [];
  return services.filter((other) => deployedUnit(other) === deployedUnit(member));
}

function findService(services: readonly ServiceSpec[], name: string): ServiceSpec | undefined {
  return services.find(({ service }) => service === name);
}

/** Returns a revision's services. If it has no declaration, they are imported from its units. */
function servicesOf(project: string, { spec, groups }: StoredRevision): readonly ServiceSpec[] {
  return spec?.services ?? importServices(project, groups).map((imported) => imported.spec);
}
