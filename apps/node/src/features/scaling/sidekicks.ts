import type { ScalePlan } from "@flotilla/client";
import { parseUnit } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { fileOf, instanceOf, numberedInstances, templateOfInstance } from "./instances.js";

/** Extends a template's plan, so that each started instance has its sidekicks, and no removed one. */
export function withSidekicks(template: string, plan: ScalePlan, view: ClusterView): ScalePlan {
  const [start, remove] = [[...plan.start], [] as string[]];
  const removed = new Set(plan.remove);
  const kept = numberedInstances(template, view).filter(({ name }) => !removed.has(name));
  const started = plan.start.map((name) => Number.parseInt(name.slice(name.indexOf("@") + 1), 10));
  const wanted = new Set([
    ...started,
    ...kept.flatMap((one) => (one.isLaunched ? one.number : [])),
  ]);
  const present = new Set([...started, ...kept.map(({ number }) => number)]);
  for (const sidekick of sidekicksOf(template, view)) {
    const missing = new Set(wanted);
    for (const { name, number, isLaunched } of numberedInstances(sidekick, view)) {
      if (isLaunched) missing.delete(number);
      if (!present.has(number)) remove.push(name);
    }
    for (const number of missing) start.push(instanceOf(sidekick, number));
  }
  return { start, remove: [...remove, ...plan.remove] };
}

/** Returns the templates whose instances have BindsTo= and MachineOf= the instance with their own number. */
export function sidekicksOf(template: string, view: ClusterView): string[] {
  const candidates = new Set<string>();
  for (const [name, { value }] of view.units) {
    if (name.includes("@") && value.content.includes("BindsTo")) {
      candidates.add(templateOfInstance(name));
    }
  }
  // No file names an instance with this number literally.
  const number = Number.MAX_SAFE_INTEGER;
  const service = instanceOf(template, number);
  return [...candidates].sort().filter((other) => {
    const content = other === template ? undefined : fileOf(other, view)?.unit.content;
    const model = content && parseUnit(instanceOf(other, number), content).model;
    // A pod has its own way to keep its containers.
    if (!model || model.container?.pod) return false;
    return model.unit.bindsTo.includes(service) && model.fleet.machineOf.includes(service);
  });
}
