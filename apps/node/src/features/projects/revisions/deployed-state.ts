import type { RevisionService } from "@flotilla/client";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { asSubmitted, renderDefinition, type UnitDefinition } from "@flotilla/units/internal";
import { isExtraInstance } from "../../../state/rollouts/surge.js";
import { containerFactsOf, definitionOfUnit, factsOf } from "../../../state/units/definitions.js";
import { podOf } from "../../../state/units/pods.js";
import { groupOf, mayBeUnitOf } from "../../../state/units/project-of-file.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { FeatureContext } from "../../feature.js";
import { autoscaleMax } from "../../scaling/index.js";
import type { Ownership } from "../ownership.js";

/** Units that share one definition: a template with its instances, a global unit, a timer, or a folder's unit. */
export interface UnitGroup {
  readonly name: string;
  readonly service: string;
  /** With its pins. */
  readonly definition: UnitDefinition;
  /** The desired state of each instance, or of the unit itself if it is not a template. */
  readonly units: Readonly<Record<string, "inactive" | "loaded" | "launched">>;
  /** The autoscaler decides over the instances. */
  readonly isAutoscaled: boolean;
}

/** The cluster's state. */
export interface StateSource extends Pick<FeatureContext, "view" | "models"> {
  readonly ownership: Ownership;
}

/** Returns a project's services as they are once their rollouts have ended, sorted by unit name. */
export function deployedGroups(project: string, source: StateSource): UnitGroup[] {
  const { view, models, ownership } = source;
  const members = new Map<string, { service: string; names: string[] }>();
  for (const [name, { value }] of view.units) {
    const parsed = models.get(name, value);
    const { compose, folder } = parsed;
    if (compose?.project !== project || podOf(value.content) !== undefined) continue;
    if (!mayBeUnitOf(project, name, parsed)) continue;
    const isOwn = folder
      ? ownership.takesFolder(project)
      : (ownership.ownerOf("unit", name) ?? project) === project;
    if (!isOwn) continue;
    const group = groupOf(name, parsed);
    const found = members.get(group) ?? { service: compose.service, names: [] };
    members.set(group, found);
    found.names.push(name);
  }
  return [...members]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { service, names }]) => {
      const definition = definitionOfUnit(name, { content: wantedFile(name, names, view) }, models);
      const running = names
        .filter((unit) => !unit.includes("@.") && !isExtraInstance(unit, view))
        .sort();
      const units = running.map((unit) => [
        unit,
        view.desired.get(unit)?.value.state ?? "inactive",
      ]);
      const scales = isAutoscaled(definition, view);
      return { name, service, definition, units: Object.fromEntries(units), isAutoscaled: scales };
    });
}

/** Tells whether an autoscaler decides over the instances of a template with this definition. */
export function isAutoscaled(definition: UnitDefinition, view: ClusterView): boolean {
  if (autoscaleMax(view, definition.name) > 0) return true;
  return factsOf(definition).model?.flotilla.autoscale !== undefined;
}

/** A rollout updates the template last. */
function wantedFile(name: string, units: readonly string[], view: ClusterView): string {
  const own = (view.units.get(name) ?? view.units.get(units[0] ?? ""))?.value.content ?? "";
  const rollout = view.rollouts.get(name)?.value;
  if (rollout === undefined) return own;
  const { phase, hash, before, contents, given } = rollout;
  if (phase === "reverting") return contents[before[name] ?? ""] ?? own;
  const isStuck =
    phase === "failed" &&
    ((given !== undefined && given.over === view.units.get(name)?.modRevision) ||
      units.some((unit) => view.units.get(unit)?.value.hash === hash));
  return ((phase === "running" || phase === "paused" || isStuck) && contents[hash]) || own;
}

/** Returns a text that is equal for definitions that run the same. A secret's version is not part of it. */
export function versionOf(definition: UnitDefinition): string {
  const source = renderDefinition(asSubmitted(definition));
  const images = Object.entries(definition.pins).filter(([key]) => key.startsWith("image:"));
  return JSON.stringify([source, images]);
}

/** Returns the services that differ between two states, sorted. */
export function changedServices(
  before: readonly UnitGroup[],
  after: readonly UnitGroup[],
): string[] {
  const other = (groups: readonly UnitGroup[], { name }: UnitGroup): UnitGroup | undefined =>
    groups.find((one) => one.name === name);
  const differs = (a: UnitGroup, b: UnitGroup | undefined): boolean => {
    if (b === undefined || versionOf(a.definition) !== versionOf(b.definition)) return true;
    const isScaled = Object.keys(a.units).join() !== Object.keys(b.units).join();
    return isScaled && !a.isAutoscaled && !b.isAutoscaled;
  };
  const changed = [
    ...after.filter((one) => differs(one, other(before, one))),
    ...before.filter((one) => other(after, one) === undefined),
  ];
  return [...new Set(changed.map(({ service }) => service))].sort();
}

/** Returns those of `groups` whose version `others` have too, with any number of replicas. */
export function unchangedGroups(
  groups: readonly UnitGroup[],
  others: readonly UnitGroup[],
): UnitGroup[] {
  const definitions = new Map(others.map(({ name, definition }) => [name, definition]));
  return groups.filter(({ name, definition }) => {
    const other = definitions.get(name);
    if (other === undefined) return false;
    return other === definition || versionOf(other) === versionOf(definition);
  });
}

/** Describes the services of a state, including each one in a pod. */
export function describeServices(groups: readonly UnitGroup[]): RevisionService[] {
  const services = groups.flatMap(({ name, service, definition, units }) => {
    const replicas = name.includes("@.") && { replicas: Object.keys(units).length };
    return containerFactsOf(definition).flatMap(({ model, compose }) => {
      if (model?.container === undefined) return [];
      const { image } = model.container;
      const reference = tryParseReference(image);
      const digest = reference && definition.pins[`image:${formatReference(reference)}`];
      return {
        service: compose?.service ?? service,
        image,
        ...(digest && { digest }),
        ...replicas,
      };
    });
  });
  return services.sort((a, b) => (a.service < b.service ? -1 : 1));
}
