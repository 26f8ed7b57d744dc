/**
 * Reads declarations. Units can also change without a deployment, by a unit
 * command. Every reading therefore applies the deployed files to the stored record, which need not exist.
 */
import { parseUnitName } from "@flotilla/units";
import type { JoinedNetwork } from "../../../state/units/unit-networks.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { unitHash } from "../../../state/writes/registry.js";
import { inNamespace } from "../resources.js";
import { deployedGroups, type StateSource, type UnitGroup } from "../revisions/deployed-state.js";
import type { RevisionLog } from "../revisions/revision-log.js";
import { importServices } from "./from-units.js";
import { importRecordSettings } from "./record-settings.js";
import {
  type Declaration,
  type DeclarationRecord,
  deployedUnit,
  type ProjectSpec,
} from "./records.js";
import { NOTHING_DECLARED, withDeployed, withMachines, withRevision } from "./transitions.js";

/** A declaration, and the names of its services that have units. */
export interface Reading {
  readonly declaration: Declaration;
  readonly deployed: ReadonlySet<string>;
}

/** The cluster's state, and the revisions from which a declaration may have to be imported. */
export interface ImportSource extends StateSource {
  readonly revisions: Pick<RevisionLog, "stored">;
}

/** The readings of each view since its last change that concerns them. */
const recent = new WeakMap<ClusterView, { version: number; readings: Map<string, Reading> }>();

/**
 * Returns what a project declares now. Until the leader has imported a project without a record,
 * which takes a few seconds, this has only the services with units.
 */
export function declarationOf(project: string, source: StateSource): Declaration {
  return readNow(project, source).declaration;
}

/** Tells whether a project was deployed from a folder of units. It stays one while it is down. */
export function isFolderProject(
  project: string,
  { ownership }: Pick<StateSource, "ownership">,
): boolean {
  return ownership.project(project)?.isFolder === true;
}

/** Returns the part of a declaration that a revision keeps: the services that have units. */
export function deployedSpec(project: string, source: StateSource): ProjectSpec {
  const { declaration, deployed } = readNow(project, source);
  const services = declaration.applied.services.filter(({ service }) => deployed.has(service));
  return { ...declaration.applied, services };
}

/** Reads a declaration, after importing the revisions that its record lacks. */
export async function loadDeclaration(project: string, source: ImportSource): Promise<Reading> {
  const { revision: known = 0 } = storedDeclaration(project, source) ?? {};
  const { revision: newest = 0 } = source.ownership.project(project) ?? {};
  const added = newest > known ? await source.revisions.stored(project, known + 1) : [];
  const stored = storedDeclaration(project, source);
  // The record has everything that a revision with a declaration has.
  const missed = added.filter(
    ({ revision, spec }) => !stored || (!spec && revision > stored.revision),
  );
  if (missed.length === 0) return readNow(project, source);
  let declaration = declarationIn(stored);
  for (const { groups } of missed) {
    declaration = withRevision(declaration, importServices(project, groups));
  }
  return withUnits(project, declaration, source);
}

/** Returns a project's stored record, unless it is unreadable or that of an earlier project of its name. */
export function storedDeclaration(
  project: string,
  { view, ownership }: StateSource,
): DeclarationRecord | undefined {
  const record = view.records.declaration.get(project)?.value;
  return record?.createdAt === ownership.project(project)?.createdAt ? record : undefined;
}

/** Returns the restricted networks that a project owns, as its services last had them. */
export function declaredRestrictions(project: string, source: StateSource): JoinedNetwork[] {
  const services = storedDeclaration(project, source)?.applied.services ?? [];
  return services
    .flatMap(({ restrictedNetworks = [] }) => restrictedNetworks)
    .filter(({ name }) => source.ownership.ownerOf("network", name) === project);
}

/** Returns a number that changes whenever a declaration may. */
export function declarationsVersion(view: ClusterView): number {
  return view.versionOf("declaration", "project", "owner", "unit", "rollout", "schedule", "sticky");
}

function readNow(project: string, source: StateSource): Reading {
  const { view } = source;
  const version = declarationsVersion(view);
  const last = recent.get(view);
  const readings = last?.version === version ? last.readings : new Map<string, Reading>();
  recent.set(view, { version, readings });
  return readings.getOrInsertComputed(project, () =>
    withUnits(project, declarationIn(storedDeclaration(project, source)), source),
  );
}

/** Drops the fields that only say which project and revision a record is for. */
function declarationIn(record: DeclarationRecord | undefined): Declaration {
  if (record === undefined) return NOTHING_DECLARED;
  const { createdAt: _createdAt, revision: _revision, ...declaration } = record;
  return declaration;
}

function withUnits(project: string, known: Declaration, source: StateSource): Reading {
  const { view, models, ownership } = source;
  const groups = deployedGroups(project, source);
  const files = importServices(project, groups, ({ name, content }) =>
    models.get(name, { content, hash: unitHash(content) }),
  );
  const current = withDeployed(known, files);
  const declaredUnits = new Set(current.applied.services.map(deployedUnit));
  const machines = machinesByUnit(project, groups, declaredUnits, view);
  const placed = withMachines(current, (service) => machines.get(deployedUnit(service)) ?? []);
  const record = ownership.project(project);
  const stored = storedDeclaration(project, source) ?? NOTHING_DECLARED;
  return {
    declaration: record ? importRecordSettings(placed, record, stored) : placed,
    deployed: new Set([...groups, ...files.map(({ spec }) => spec)].map(({ service }) => service)),
  };
}

/** Returns the machines of each template and global unit. A unit's tie to its data outlasts `down`. */
function machinesByUnit(
  project: string,
  groups: readonly UnitGroup[],
  declaredUnits: ReadonlySet<string>,
  view: ClusterView,
): Map<string, string[]> {
  const { sticky } = view.records;
  const machines = new Map<string, string[]>();
  for (const [unit, { value }] of sticky) {
    const isDeclared = declaredUnits.has(unit);
    if (!isDeclared && !inNamespace(project, "unit", unit)) continue;
    const name = isDeclared ? unit : (parseUnitName(unit).template ?? unit);
    machines.getOrInsert(name, []).push(value.machine);
  }
  for (const { name, units } of groups) {
    const placed = Object.keys(units).flatMap(
      (unit) => (sticky.get(unit) ?? view.schedule.get(unit))?.value.machine ?? [],
    );
    if (placed.length > 0) machines.set(name, placed);
  }
  return machines;
}
