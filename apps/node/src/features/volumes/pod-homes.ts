// A container has the same name inside and outside a pod, but the machine of a sticky pod is recorded under the
// pod's name. So that record is handed to the containers when the pod goes, and taken from them when it comes.
import type { RequestOp } from "@flotilla/kv";
import type { UnitModel } from "@flotilla/units";
import { isSticky, modelOf } from "../../state/placement/ties.js";
import { encodeRecord, type Records } from "../../state/records.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { ResolveRequest } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { putOp } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import { conflict } from "./context.js";
import { stickyRecord } from "./controller/binder.js";

type Home = { readonly unit: string; readonly home: Records["sticky"] };
type Source = Pick<FeatureContext, "keys" | "view">;

/** Returns the writes that leave the machine of a pod that is destroyed to its containers. */
export function homeToContainers(
  pod: string,
  { keys, view, models }: Source & Pick<FeatureContext, "models">,
): RequestOp[] {
  const home = view.records.sticky.get(pod)?.value;
  if (home === undefined) return [];
  return (modelOf(pod, view, models)?.pod?.containers ?? []).map(({ model: { name } }) =>
    putOp(keys.of("sticky", name.name), encodeRecord("sticky", home)),
  );
}

/** Returns the write that gives a new sticky pod the machine on which its containers have kept data. */
export function homeFromContainers(pod: UnitModel | undefined, source: Source): RequestOp[] {
  const [first] = pod && isSticky(pod) ? homesOfContainers(pod, source.view) : [];
  if (pod === undefined || first === undefined) return [];
  return [putOp(source.keys.of("sticky", pod.name.name), encodeRecord("sticky", first.home))];
}

/** Refuses a pod whose containers have kept data on different machines. */
export function refuseSplitPod({ name, content, model }: ResolveRequest, view: ClusterView): void {
  const templates = model.pod?.containers.map((one) => one.model.name.name) ?? [];
  const numbers = [...(templates.length > 0 ? view.records.sticky.keys() : [])].flatMap((unit) => {
    const [prefix, number] = unit.split(/@|\.service$/);
    return number && templates.includes(`${prefix}@.service`) ? number : [];
  });
  for (const number of new Set(numbers)) {
    const instance = parseUnit(name.replace("@.", `@${number}.`), content).model;
    if (instance === undefined) continue;
    const [one, ...others] = [...placeOf(instance, view), ...homesOfContainers(instance, view)];
    const other = others.find(({ home }) => home.machine !== one?.home.machine);
    if (one === undefined || other === undefined) continue;
    throw conflict(
      `cannot run ${one.unit} and ${other.unit} in one pod: the first is on ${one.home.machineName}, and the second keeps data on ${other.home.machineName}`,
      `while they run apart, run flotilla volume move --unit ${other.unit} ${one.home.machineName}`,
    );
  }
}

/** An update leaves a pod on its machine. */
function placeOf({ name }: UnitModel, view: ClusterView): Home[] {
  const machine = view.schedule.get(name.name)?.value.machine;
  return machine ? [{ unit: name.name, home: stickyRecord(view, machine) }] : [];
}

/** A container without mounts may have only the record of an earlier pod, and counts only if none has any. */
function homesOfContainers(pod: UnitModel, view: ClusterView): Home[] {
  const all = pod.flotilla.sticky === false ? [] : (pod.pod?.containers ?? []);
  const hasMounts = ({ container }: UnitModel): boolean =>
    Boolean(container?.binds.length || container?.volumes.length);
  const isAnyMounting = all.some(({ model }) => hasMounts(model));
  return all.flatMap(({ model }) => {
    const home = view.records.sticky.get(model.name.name)?.value;
    if (home === undefined || home.untilStart) return [];
    const counts = home.anonymous || (isSticky(pod) && (hasMounts(model) || !isAnyMounting));
    return counts ? { unit: model.name.name, home } : [];
  });
}
