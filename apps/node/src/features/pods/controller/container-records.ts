import { type Pins, splitPins, withPins } from "@flotilla/client/internal";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { isOneOf } from "@flotilla/internal";
import type { PodContainer, UnitModel } from "@flotilla/units";
import { modelOf } from "../../../state/placement/ties.js";
import type { Desired, Records, UnitRecord } from "../../../state/records.js";
import { timedRunOf } from "../../../state/runs/launch.js";
import { runOf, staysFinished } from "../../../state/runs/run.js";
import { followsPod, POD_PIN, podOf, requestOf } from "../../../state/units/pods.js";
import { inheritHash, unitHash, withoutOrigin } from "../../../state/units/unit-hash.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { unreadableOfUnit } from "../../../state/view/unreadable.js";
import { referenceOf, referencesOf } from "../../secrets/index.js";

/** The records that one container of a pod lacks. At least one of the two is present. */
export interface ContainerChange {
  readonly name: string;
  readonly file: UnitRecord | undefined;
  readonly desired: Desired | undefined;
}

/** Models are cached by their file's text, and so these are too. */
const files = new WeakMap<PodContainer, UnitRecord>();

/**
 * Returns the writes that bring a pod's containers in line with the pod. A container takes the pod's
 * desired state at each request for the pod. In between, it can be stopped and started alone.
 */
export function containerChanges(
  pod: string,
  view: ClusterView,
  models: UnitModels,
): ContainerChange[] {
  const own = view.units.get(pod)?.value;
  const model = own && models.get(pod, own).model;
  if (own === undefined || model?.pod === undefined || model.name.isTemplate) return [];
  const wanted = view.desired.get(pod);
  return model.pod.containers.flatMap((container) => {
    const { name } = container.model.name;
    const stored = view.units.get(name)?.value;
    const isOthers = stored !== undefined && podOf(stored.content)?.unit !== pod;
    if (isOthers || unreadableOfUnit(view, name) !== undefined) return [];
    const derived = files.get(container) ?? derivedFile(container, model, own);
    files.set(container, derived);
    const file = fileToWrite(derived, stored, own);
    const current = view.desired.get(name);
    const state = wanted?.value.state ?? "inactive";
    const isOptional = container.model.container?.pod?.startsWithPod === false;
    // A job stays launched after its single run, which a start of the pod must not repeat.
    const isOver = timedRunOf(view, name) !== undefined && staysFinished(runOf(view, name));
    const isDown = current?.value.state !== "launched" || isOver;
    const staysDown = isOptional && state === "launched" && isDown;
    const desired = followsPod(name, pod, view) ? undefined : staysDown ? "loaded" : state;
    return file === undefined && desired === undefined ? [] : { name, file, desired };
  });
}

/** Returns a container's next file, unless it has it. While its pod keeps its hash, so does the container. */
function fileToWrite(
  derived: UnitRecord,
  stored: UnitRecord | undefined,
  pod: UnitRecord,
): UnitRecord | undefined {
  if (derived.content === stored?.content) return undefined;
  if (stored === undefined || podOf(stored.content)?.hash !== pod.hash) return derived;

  const content = inheritHash(derived.content, stored.content);
  return content === stored.content ? undefined : { content, hash: unitHash(content) };
}

/**
 * Returns the records to write again for the containers that follow a pod, so that each has the ID of
 * the pod's request and is newer than the pod's record.
 */
export function confirmations(
  pod: string,
  view: ClusterView,
  models: UnitModels,
): (readonly [string, Records["desired"]])[] {
  const asked = view.desired.get(pod);
  if (asked === undefined) return [];
  const follows = requestOf(asked.value);
  return (modelOf(pod, view, models)?.pod?.containers ?? []).flatMap(({ model }) => {
    const { name } = model.name;
    const own = view.desired.get(name);
    if (!own || !followsPod(name, pod, view) || unreadableOfUnit(view, name)) return [];
    const isClear = own.value.follows === follows && own.modRevision >= asked.modRevision;
    return isClear ? [] : [[name, { ...own.value, follows }] as const];
  });
}

/** Returns the file that the leader would give a container, once its pod has the file `own`. */
export function containerFile(
  container: PodContainer,
  pod: UnitModel,
  own: UnitRecord,
  view: ClusterView,
): UnitRecord {
  const derived = derivedFile(container, pod, own);
  const stored = view.units.get(container.model.name.name)?.value;
  return fileToWrite(derived, stored, own) ?? stored ?? derived;
}

/** Derives a container's file. It has the pod's hash, so it is replaced whenever the pod is. */
function derivedFile(container: PodContainer, pod: UnitModel, own: UnitRecord): UnitRecord {
  const fencing = pod.flotilla.whenCutOff === "stop" ? "\n[X-Flotilla]\nWhenCutOff=stop\n" : "";
  const content = withPins(splitPins(container.content).source + fencing, {
    ...pinsOf(container.model, splitPins(own.content).pins),
    [`${POD_PIN}${pod.name.name}`]: own.hash,
  });
  return { content, hash: unitHash(content) };
}

/** Leaves out the images and secrets of the pod's other containers. */
function pinsOf(model: UnitModel, all: Pins): Pins {
  const image = tryParseReference(model.container?.image ?? "");
  const secrets = referencesOf(model).map(({ kind, name }) => referenceOf(kind, name));
  const isOwn = ([key]: readonly [string, string]): boolean => {
    const [kind = "", reference] = key.split(/:(.*)/s);
    if (isOneOf(kind, ["image", "architectures"])) {
      return image === undefined || reference === formatReference(image);
    }
    return !isOneOf(kind, ["secret", "config"]) || secrets.includes(key);
  };
  return Object.fromEntries(Object.entries(withoutOrigin(all)).filter(isOwn));
}
