import type { ProjectLimits } from "@flotilla/client";
import { parseUnitName, type UnitModel } from "@flotilla/units";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";

/** A resource that a project's limits cover. */
export type Limited = keyof ProjectLimits;

/** A unit that a request is about to write. */
export interface Change {
  readonly name: string;
  /** Absent if its file stays. */
  readonly model?: UnitModel | undefined;
  /** The number of instances that a template is to have. */
  readonly instances?: number | undefined;
}

/** The cluster's state. */
export interface UsageSource {
  readonly view: Pick<ClusterView, "units" | "rollouts">;
  readonly models: UnitModels;
  readonly isOwn: (unit: string) => boolean;
  /** The most instances that the autoscaler may create by a policy that was set through the API. */
  readonly autoscaleMax: (template: string) => number;
}

/** Returns the containers that a unit's file defines. */
export function containersOf(model: UnitModel): UnitModel[] {
  if (model.pod !== undefined) return model.pod.containers.map((one) => one.model);
  return model.container === undefined ? [] : [model];
}

/** Returns a container's limit, in thousandths of a CPU or in bytes. */
export function limitOf({ service }: UnitModel, resource: Limited): number | undefined {
  const quota = service?.cpuQuotaPercent;
  const limit = resource === "cpu" ? quota && quota * 10 : service?.memoryMaxBytes;
  return Number.isFinite(limit) ? limit : undefined;
}

/** Tells whether scaling neither counts nor removes an instance, as with `web@blue`. */
export function isNamedInstance(name: string): boolean {
  return !/^[^@]*@[1-9]\d{0,14}\.[a-z]+$/.test(name);
}

/**
 * Returns the sum of the limits of a project's containers after the changes. Stopped containers count,
 * and so do the instances that the autoscaler may add. Each instance counts as its template's largest.
 */
export function usageOf(
  { view, models, isOwn, autoscaleMax }: UsageSource,
  resource: Limited,
  changes: readonly Change[],
): number {
  const units = new Map<string, UnitModel | undefined>();
  for (const [name, { value }] of view.units) {
    if (isOwn(name)) units.set(name, models.get(name, value).model);
  }
  const families = new Map<string, string[]>();
  for (const name of new Set([...units.keys(), ...changes.map((change) => change.name)])) {
    const { template = name, isTemplate } = parseUnitName(name);
    families.getOrInsert(template, []).push(...(isTemplate ? [] : [name]));
  }
  const changed = new Map(changes.map((change) => [change.name, change]));
  const amountOf = (model: UnitModel | undefined): number =>
    // A pod's containers count through the pod.
    model === undefined || model.container?.pod !== undefined
      ? 0
      : containersOf(model).reduce((sum, one) => sum + (limitOf(one, resource) ?? 0), 0);
  const rollingOut = (name: string): UnitModel | undefined => {
    const rollout = view.rollouts.get(name)?.value;
    if (rollout?.phase !== "running" && rollout?.phase !== "paused") return undefined;
    const content = rollout.contents[rollout.hash];
    return content ? models.get(name, { ...rollout, content }).model : undefined;
  };
  const filesOf = (name: string): (UnitModel | undefined)[] => {
    const model = changed.get(name)?.model;
    return model ? [model] : [units.get(name), rollingOut(name)];
  };
  let total = 0;
  for (const [name, members] of families) {
    const change = changed.get(name);
    // A deployment replaces every instance's file. A template that is only submitted replaces none.
    const isReplaced = change?.model !== undefined && change.instances !== undefined;
    const files = [name, ...(isReplaced ? [] : members)].flatMap(filesOf);
    const maxima = files.map((model) => model?.flotilla.autoscale?.max ?? 0);
    const scaled = Math.max(autoscaleMax(name), ...maxima);
    const count = Math.max(
      change?.instances ?? members.length,
      scaled && scaled + members.filter(isNamedInstance).length,
    );
    // Scaling can replace any instance with a copy of the template or of another instance.
    total += count * Math.max(...files.map(amountOf));
  }
  return total;
}
