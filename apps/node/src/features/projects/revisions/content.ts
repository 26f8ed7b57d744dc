/** Builds the content of revisions, and compares it with the state that a deployment has left. */
import { factsOf } from "../../../state/units/definitions.js";
import { importServices } from "../declaration/from-units.js";
import type { Declaration } from "../declaration/records.js";
import { isSameSpec } from "../declaration/settings.js";
import { resourcesOf } from "../resources.js";
import { changedServices, describeServices, type UnitGroup } from "./deployed-state.js";
import type {
  Deviation,
  ProjectContent,
  Revision,
  RevisionResult,
  StoredRevision,
} from "./records.js";

/** Returns the names of the services in these groups, including those in pods. */
export function servicesIn(project: string, groups: readonly UnitGroup[]): Set<string> {
  const specs = importServices(project, groups).map(({ spec }) => spec);
  return new Set([...groups, ...specs].map(({ service }) => service));
}

/** Describes a project that has these groups and this declaration. */
export function contentOf(
  project: string,
  groups: readonly UnitGroup[],
  { applied }: Declaration,
): Required<ProjectContent> {
  const names = servicesIn(project, groups);
  const volumes = groups
    .flatMap(({ definition }) => factsOf(definition).model ?? [])
    .flatMap(resourcesOf)
    .flatMap(({ kind, name }) => (kind === "volume" ? name : []));
  return {
    services: describeServices(groups),
    groups,
    volumes: [...new Set(volumes)],
    spec: { ...applied, services: applied.services.filter(({ service }) => names.has(service)) },
  };
}

/** Returns the differences of `left` from a revision, or undefined if there are none. */
export function deviationFrom(requested: Revision, left: ProjectContent): Deviation | undefined {
  const differing = changedServices(requested.groups, left.groups);
  const hasSameSettings = !requested.spec || isSameSpec(requested.spec, left.spec);
  if (differing.length === 0 && hasSameSettings) return undefined;

  const names = new Set(left.groups.map(({ name }) => name));
  const { services, volumes, spec } = left;
  return {
    services,
    volumes,
    ...(spec && { spec }),
    groups: left.groups.filter(({ service }) => differing.includes(service)),
    missing: requested.groups.flatMap(({ name }) => (names.has(name) ? [] : name)),
  };
}

/** Leaves out the revisions that have had no effect. Only a project's history shows those. */
export function inEffect(revisions: readonly StoredRevision[]): StoredRevision[] {
  return revisions.filter(({ result }) => !result?.isVoid);
}

/** Joins a revision with its result. */
export function withResult(requested: Revision, result?: RevisionResult): StoredRevision {
  const { deployment: _id, statement: _statement, isLimited: _, spec, ...revision } = requested;
  const { at: _at, isVoid: _isVoid, absentVolumes = [], deviation, ...ending } = result ?? {};
  const volumes = (deviation ?? requested).volumes.filter((name) => !absentVolumes.includes(name));
  const joined = { ...revision, ...ending, volumes, requested, ...(result && { result }) };
  if (deviation === undefined) return { ...joined, ...(spec && { spec }) };

  const { missing, groups: others, volumes: _volumes, ...left } = deviation;
  const replaced = new Set([...missing, ...others.map(({ name }) => name)]);
  const groups = [...requested.groups.filter(({ name }) => !replaced.has(name)), ...others];
  groups.sort((a, b) => (a.name < b.name ? -1 : 1));

  const differing = changedServices(requested.groups, groups);
  const reverted = requested.changed.filter((service) => differing.includes(service));
  const hasFailed = result?.outcome !== undefined;
  return { ...joined, ...left, groups, ...(hasFailed && reverted.length > 0 && { reverted }) };
}
