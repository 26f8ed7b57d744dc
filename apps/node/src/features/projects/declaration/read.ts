/** Reads declarations. The record changes together with the revisions, so a reading needs no unit file. */
import type { JoinedNetwork } from "../../../state/units/unit-networks.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { declarationOfUnits } from "../import/declaration.js";
import { servicesIn } from "../revisions/content.js";
import type { StateSource } from "../revisions/deployed-state.js";
import type { RevisionLog } from "../revisions/revision-log.js";
import { machinesOf } from "./machines.js";
import {
  type Declaration,
  type DeclarationRecord,
  deployedUnit,
  type ProjectSpec,
} from "./records.js";
import { NOTHING_DECLARED, withMachines } from "./transitions.js";

/** A declaration, and the names of its services that have units. */
export interface Reading {
  readonly declaration: Declaration;
  readonly deployed: ReadonlySet<string>;
}

/** The declarations of each view since its last change that concerns them. */
const recent = new WeakMap<ClusterView, { version: number; known: Map<string, Declaration> }>();

/**
 * Returns what a project declares, with the machines on which its services run now. An active
 * deployment has added its new services, and changes the others when it ends.
 */
export function declarationOf(project: string, source: StateSource): Declaration {
  const { view } = source;
  const version = declarationsVersion(view);
  const last = recent.get(view);
  const known = last?.version === version ? last.known : new Map<string, Declaration>();
  recent.set(view, { version, known });
  return known.getOrInsertComputed(project, () => {
    const stored = storedDeclaration(project, source);
    const declaration = stored ? declarationIn(stored) : declarationOfUnits(project, source);
    return withMachines(declaration, machinesOf(project, view));
  });
}

/** Reads the declaration that a plan starts from: that of the project if its active deployment ended now. */
export async function loadDeclaration(
  project: string,
  { revisions }: { readonly revisions: Pick<RevisionLog, "history"> },
): Promise<Reading> {
  const { declaration, deployed } = await revisions.history(project);
  return { declaration, deployed: servicesIn(project, deployed) };
}

/** Tells whether a project was deployed from a folder of units. It stays one while it is down. */
export function isFolderProject(
  project: string,
  { ownership }: Pick<StateSource, "ownership">,
): boolean {
  return ownership.project(project)?.isFolder === true;
}

/** Returns a project's settings, and those of its declared services that have units. */
export function deployedSpec(project: string, source: StateSource): ProjectSpec {
  const { applied } = declarationOf(project, source);
  const services = applied.services.filter((one) => source.view.units.has(deployedUnit(one)));
  return { ...applied, services };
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

/** Drops the fields that say which project and revisions a record is for. */
export function declarationIn(record: DeclarationRecord | undefined): Declaration {
  if (record === undefined) return NOTHING_DECLARED;
  const { createdAt: _createdAt, revision: _revision, running: _running, ...declaration } = record;
  return declaration;
}
