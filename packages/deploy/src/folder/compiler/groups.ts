/** Keeps the units that depend on each other on one machine, whose supervisor has systemd's semantics. */

import { isWithin } from "@flotilla/internal";
import { type Diagnostic, pathMatch, type UnitModel } from "@flotilla/units";
import type { Draft } from "./draft.js";
import { draftsOf, type Folder, type FolderUnit } from "./folder.js";
import { type Edge, type Graph, isJob } from "./graph.js";
import { HANDLERS } from "./links.js";
import type { PathMount } from "./mounts.js";

/** Units that run on one machine. */
export type Group = readonly FolderUnit[];

/** Each machine has its own version of these paths, and no unit leaves files there for another. */
const MACHINE_PATH = /^\/(?:$|(?:dev|proc|sys|etc\/localtime|etc\/timezone)(?:\/|$))/;

/** The links that lose something if their units are on different machines. */
const LOCAL_LINKS = [...HANDLERS, "BindsTo", "PartOf", "Upholds", "Conflicts", "Before"];

/** Divides a folder's units into groups, and warns of the links that their placement rules cut. */
export function findGroups(
  folder: Folder,
  graph: Graph,
): { readonly groups: Group[]; readonly warnings: Diagnostic[] } {
  // A timer of the cluster is on no machine.
  const placed = folder.units.filter(({ name }) => !name.isTemplate && name.type !== "timer");
  const unitOf = new Map(placed.flatMap((unit) => draftsOf(unit).map((draft) => [draft, unit])));
  const models = new Map(placed.map((unit) => [unit, modelOf(unit)]));
  const groupOf = new Map<FolderUnit, Group>(placed.map((unit) => [unit, [unit]]));

  /** Merges the groups of two units. Returns false if their rules forbid that. */
  function join(first: Draft, second: Draft): boolean {
    const [one, other] = [first, second].map((draft) => groupOf.get(unitOf.get(draft)!));
    if (one === undefined || other === undefined || one === other) return true;
    if (!one.every((a) => other.every((b) => mayShare(models.get(a)!, models.get(b)!)))) {
      return false;
    }
    const merged = [...one, ...other];
    for (const unit of merged) groupOf.set(unit, merged);
    return true;
  }

  // If rules keep some units apart, the links that cannot work across machines come first.
  const isFirm = ({ kind }: Edge): boolean => [...HANDLERS, "MachineOf", "Triggers"].includes(kind);
  for (const { from, to } of graph.edges.filter(isFirm)) join(from, to);
  for (const [first, second] of dataSharers(graph.nodes, folder.mounts)) join(first, second);

  const warnings: Diagnostic[] = [];
  for (const { kind, from, to, line } of graph.edges) {
    if (join(from, to) || !LOCAL_LINKS.includes(kind) || to.model()?.fleet.global) continue;
    const message = `${kind}=${to.name.name} works only on one machine, but placement rules keep ${from.name.name} apart from it.`;
    const hint = "Remove the line, or those rules.";
    warnings.push({ severity: "warning", code: "no-effect", message, hint, ...from.placeOf(line) });
  }
  return { groups: [...new Set(groupOf.values())], warnings };
}

/** Returns the model of a unit without errors. */
export function modelOf({ own }: FolderUnit): UnitModel {
  return own.model()!;
}

function mayShare(one: UnitModel, other: UnitModel): boolean {
  const conflicts = (a: UnitModel, b: UnitModel): boolean =>
    a.fleet.global || a.fleet.conflicts.some((glob) => pathMatch(glob, b.name.name));
  const theirs = requirementsOf(other);
  const isDisjoint = [...requirementsOf(one)].some(([key, values]) =>
    theirs.get(key)?.every((value) => !values.includes(value)),
  );
  return !conflicts(one, other) && !conflicts(other, one) && !isDisjoint;
}

/** Returns a unit's choice of machines as accepted values of metadata. An ID may be a short one. */
export function requirementsOf({ fleet, flotilla }: UnitModel): Map<string, readonly string[]> {
  const requirements = new Map(fleet.machineMetadata);
  if (flotilla.machines) requirements.set("flotilla.name", flotilla.machines);
  if (fleet.machineId) requirements.set("flotilla.machine", [fleet.machineId]);
  return requirements;
}

/** Lists the pairs of units that mount one volume, or one path to which either can write. */
function dataSharers(drafts: readonly Draft[], mounts: readonly PathMount[]): [Draft, Draft][] {
  const pairs: [Draft, Draft][] = [];
  const firstUsers = new Map<string, Draft>();
  for (const draft of drafts) {
    for (const volume of volumesOf(draft)) {
      if (!firstUsers.has(volume)) firstUsers.set(volume, draft);
      pairs.push([firstUsers.get(volume)!, draft]);
    }
  }

  const data = mounts.filter(({ source }) => !MACHINE_PATH.test(source));
  for (const writer of data.filter(({ readOnly }) => !readOnly)) {
    for (const { source, draft } of data) {
      const overlaps = isWithin(source, writer.source) || isWithin(writer.source, source);
      if (overlaps) pairs.push([writer.draft, draft]);
    }
  }
  return pairs;
}

/** Lists the named volumes of a container, or a pod's own. */
export function volumesOf(draft: Draft): string[] {
  const { container, pod } = draft.model() ?? {};
  return (container ?? pod)?.volumes.flatMap(({ name }) => name ?? []) ?? [];
}

/** The facts that {@link tieGroup} needs. */
export interface LeaderFacts {
  readonly graph: Graph;
  /** The units that the folder starts. */
  readonly started: ReadonlySet<Draft>;
  /** The cluster's version of each unit of the folder, by name. */
  readonly deployed: ReadonlyMap<string, Draft>;
}

/** Chooses a group's leader, and gives the other units a MachineOf= that names it. */
export function tieGroup(group: Group, facts: LeaderFacts): void {
  // A unit that follows another already must not be followed by that one.
  const follows = ({ own }: FolderUnit): boolean =>
    facts.graph.edges.some(
      ({ kind, from, to }) =>
        from === own &&
        (kind === "MachineOf" || kind === "Triggers") &&
        group.some((unit) => draftsOf(unit).includes(to)),
    );
  const free = group.filter((unit) => !follows(unit));

  let candidates = free.toSorted((a, b) => (a.name.name < b.name.name ? -1 : 1));
  for (const isBetter of leaderCriteria(free, facts)) {
    const better = candidates.filter(isBetter);
    if (better.length > 0) candidates = better;
  }
  const [leader] = candidates;
  for (const unit of free) {
    if (leader && unit !== leader) unit.own.add("X-Fleet", "MachineOf", leader.name.name);
  }
}

/** Returns the qualities of a leader, the most important first. */
function leaderCriteria(
  candidates: readonly FolderUnit[],
  { graph, started, deployed }: LeaderFacts,
): ((unit: FolderUnit) => boolean)[] {
  const isTimed = (draft: Draft): boolean =>
    graph.edges.some(({ kind, to }) => kind === "Triggers" && to === draft);
  // The other units have a MachineOf= from the user, which need not name the leader.
  const followed = candidates.map(({ name }) =>
    deployed.get(name.name)?.value("X-Fleet", "MachineOf"),
  );
  return [
    // If the leader could fail over alone, a unit that must stay would never find it again.
    (unit) =>
      modelOf(unit).flotilla.sticky === true ||
      draftsOf(unit).some((draft) => volumesOf(draft).length > 0),
    (unit) => requirementsOf(modelOf(unit)).size > 0 || modelOf(unit).fleet.machineOf.length > 0,
    // As a leader, it would be a batch job, which does not run again on a new machine.
    ({ own }) => !isJob(own) || !(started.has(own) || isTimed(own)),
    // Another leader would change every file, and so restart every unit.
    ({ name }) => followed.includes(name.name),
    ({ name }) => deployed.has(name.name),
    // A leader that keeps failing takes its group along to the next machine.
    ({ name }) => name.type === "target",
    // The failure or removal of a job, or of an optional unit, must not restart the services.
    ({ own }) => !isJob(own),
    ({ own }) => started.has(own),
  ];
}
