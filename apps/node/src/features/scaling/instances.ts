import type { ScalePlan } from "@flotilla/client";
import { isServing, readinessOf } from "../../state/readiness.js";
import type { UnitRecord } from "../../state/records.js";
import { unitWithKeptVersion } from "../../state/rollouts/kept-version.js";
import { isExtraInstance } from "../../state/rollouts/surge.js";
import { refuseSecondContainer } from "../../state/units/fixed-names.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** An instance whose name is a number, such as `web@3.service`. Scaling ignores all others. */
export interface NumberedInstance {
  readonly name: string;
  readonly number: number;
  readonly isLaunched: boolean;
}

/** Returns the name of a template's instance. */
export function instanceOf(template: string, number: number): string {
  return template.replace("@.", `@${number}.`);
}

/** Returns the name of an instance's template. */
export function templateOfInstance(name: string): string {
  return name.replace(/@.*\./, "@.");
}

/** Returns the numbered instances of a template, lowest first. */
export function numberedInstances(template: string, view: ClusterView): NumberedInstance[] {
  const stem = template.slice(0, template.indexOf("@") + 1);
  const instances: NumberedInstance[] = [];
  for (const name of view.units.keys()) {
    if (!name.startsWith(stem)) continue;
    const number = Number.parseInt(name.slice(stem.length), 10);
    if (!(number > 0) || name !== instanceOf(template, number)) continue;
    // An extra instance does not count. Scaling up to its number launches and keeps it.
    const isLaunched =
      !isExtraInstance(name, view) && view.desired.get(name)?.value.state === "launched";
    instances.push({ name, number, isLaunched });
  }
  return instances.sort((a, b) => a.number - b.number);
}

/** Returns the number of started instances. */
export function countOf(instances: readonly NumberedInstance[]): number {
  return instances.filter(({ isLaunched }) => isLaunched).length;
}

/**
 * Returns the file for new instances: the template's, or else that of the lowest instance. The version that
 * a failed update has left on its data comes before both.
 */
export function fileOf(
  template: string,
  view: ClusterView,
): { readonly name: string; readonly unit: UnitRecord } | undefined {
  const usual = view.units.has(template) ? template : numberedInstances(template, view)[0]?.name;
  const name = unitWithKeptVersion(template, view) ?? usual;
  const unit = name === undefined ? undefined : view.units.get(name)?.value;
  return name === undefined || unit === undefined ? undefined : { name, unit };
}

/** Throws NodeError if a plan creates an instance with the container's name of another. */
export function refuseSharedNames({ start }: ScalePlan, view: ClusterView): void {
  const created = start.filter((name) => !view.units.has(name));
  for (const [template, names] of Map.groupBy(created, templateOfInstance)) {
    const content = fileOf(template, view)?.unit.content ?? "";
    // All get the same file, so two stand for the rest.
    const files = names.slice(0, 2).map((name) => ({ name, content }));
    refuseSecondContainer(files, view);
  }
}

/** Plans `flotilla scale`: instances 1 to `count` run, and none with a higher number remains. */
export function planRange(
  template: string,
  instances: readonly NumberedInstance[],
  count: number,
): ScalePlan {
  const launched = new Set(instances.flatMap((one) => (one.isLaunched ? one.number : [])));
  const numbers = Array.from({ length: count }, (_, i) => i + 1);
  return {
    start: numbers.flatMap((number) => (launched.has(number) ? [] : instanceOf(template, number))),
    remove: instances.flatMap(({ name, number }) => (number > count ? name : [])).reverse(),
  };
}

/**
 * Plans the fewest changes that give `count` started instances: it fills the lowest free numbers,
 * or removes the instances with the lowest `worth`, highest number first.
 */
export function planCount(
  template: string,
  instances: readonly NumberedInstance[],
  count: number,
  worth: (name: string) => number,
): ScalePlan {
  const launched = instances.filter(({ isLaunched }) => isLaunched);
  const surplus = launched.length - count;
  if (surplus <= 0) {
    return { start: planRange(template, instances, count).start.slice(0, -surplus), remove: [] };
  }
  const order = launched.toSorted((a, b) => worth(a.name) - worth(b.name) || b.number - a.number);
  return { start: [], remove: order.slice(0, surplus).map(({ name }) => name) };
}

/** Ranks an instance: 0 waits for a machine, 1 has one and does not serve, 2 serves. */
export function progressOf(name: string, view: ClusterView): 0 | 1 | 2 {
  const machine = view.schedule.get(name)?.value.machine;
  if (machine === undefined) return 0;
  const state = view.states.get(name)?.get(machine)?.value;
  const works = isServing(state) && readinessOf(state) !== "failed";
  return works && state?.leaving !== true ? 2 : 1;
}
