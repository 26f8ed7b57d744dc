import type { RevisionService } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { withoutRecreateMark } from "@flotilla/internal/compose";
import type { UnitModel } from "@flotilla/units";
import * as v from "valibot";
import { fields } from "../../../state/kinds/kind.js";
import { isExtraInstance } from "../../../state/rollouts/surge.js";
import { podOf, withContainers } from "../../../state/units/pods.js";
import { groupOf, mayBeUnitOf } from "../../../state/units/project-of-file.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { FeatureContext } from "../../feature.js";
import { autoscaleMax } from "../../scaling/index.js";
import type { Ownership } from "../ownership.js";

/** Units that share one file: a template with its instances, a global unit, a timer, or a folder's unit. */
export interface UnitGroup {
  readonly name: string;
  readonly service: string;
  /** The stored file, with its pins. */
  readonly content: string;
  /** The desired state of each instance, or of the unit itself if it is not a template. */
  readonly units: Readonly<Record<string, "inactive" | "loaded" | "launched">>;
  /** The autoscaler decides over the instances. */
  readonly isAutoscaled: boolean;
}

/** The stored form of a {@link UnitGroup}. */
export const UnitGroupSchema: v.GenericSchema<UnitGroup> = fields({
  name: v.string(),
  service: v.string(),
  content: v.string(),
  units: v.record(v.string(), v.picklist(["inactive", "loaded", "launched"])),
  isAutoscaled: v.boolean(),
});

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
      const content = wantedFile(name, names, view);
      const running = names
        .filter((unit) => !unit.includes("@.") && !isExtraInstance(unit, view))
        .sort();
      const units = running.map((unit) => [
        unit,
        view.desired.get(unit)?.value.state ?? "inactive",
      ]);
      const scales = isAutoscaled(name, content, view);
      return { name, service, content, units: Object.fromEntries(units), isAutoscaled: scales };
    });
}

/** Tells whether an autoscaler decides over the instances of a template with this file. */
export function isAutoscaled(name: string, content: string, view: ClusterView): boolean {
  if (autoscaleMax(view, name) > 0) return true;
  return content.includes("Autoscale") && !!parseUnit(name, content).model?.flotilla.autoscale;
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

/** Returns a text that is equal for files that run the same. A secret's version is not part of it. */
export function versionOf(content: string): string {
  const { source, pins } = splitPins(withoutRecreateMark(content));
  const images = Object.entries(pins).filter(([key]) => key.startsWith("image:"));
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
    if (b === undefined || versionOf(a.content) !== versionOf(b.content)) return true;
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
  const contents = new Map(others.map(({ name, content }) => [name, content]));
  return groups.filter(({ name, content }) => {
    const other = contents.get(name);
    return other !== undefined && (other === content || versionOf(other) === versionOf(content));
  });
}

/** Describes the services of a state, including each one in a pod. */
export function describeServices(groups: readonly UnitGroup[]): RevisionService[] {
  const services = groups.flatMap(({ name, service, content, units }) => {
    const { model } = parseUnit(name, content);
    const { pins } = splitPins(content);
    const replicas = name.includes("@.") && { replicas: Object.keys(units).length };
    const serviceOf = (one: UnitModel): string => {
      const file = model?.pod?.containers.find((each) => each.model === one)?.content;
      return (file && parseUnit(one.name.name, file).compose?.service) || service;
    };
    return (model ? withContainers(model) : []).flatMap((one) => {
      if (one.container === undefined) return [];
      const { image } = one.container;
      const reference = tryParseReference(image);
      const digest = reference && pins[`image:${formatReference(reference)}`];
      return { service: serviceOf(one), image, ...(digest && { digest }), ...replicas };
    });
  });
  return services.sort((a, b) => (a.service < b.service ? -1 : 1));
}
