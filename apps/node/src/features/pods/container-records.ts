import { randomUUID } from "node:crypto";
import { type Pins, splitPins, withPins } from "@flotilla/client/internal";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { isOneOf } from "@flotilla/internal";
import type { PodContainer, UnitModel } from "@flotilla/units";
import { modelOf } from "../../state/placement/ties.js";
import type { Records, UnitRecord } from "../../state/records.js";
import { timedRunOf } from "../../state/runs/launch.js";
import { runOf, staysFinished } from "../../state/runs/run.js";
import { requestedRecord } from "../../state/runs/start-run.js";
import { decodeRun } from "../../state/runs/stored-run.js";
import { POD_PIN, podOf } from "../../state/units/pods.js";
import { inheritHash, unitHash, withoutOrigin } from "../../state/units/unit-hash.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { unreadableOfUnit } from "../../state/view/unreadable.js";
import { referenceOf, referencesOf } from "../secrets/index.js";

/** The records that one container of a pod lacks. At least one of the two is present. */
export interface ContainerChange {
  readonly name: string;
  readonly file: UnitRecord | undefined;
  readonly desired: Records["desired"] | undefined;
}

/** The records that a transaction gives a pod. It keeps those that are absent. */
export interface PodRecords {
  readonly file?: UnitRecord | undefined;
  readonly desired?: Records["desired"] | undefined;
}

/** The parts of the daemon that these functions read. */
export interface PodSource {
  readonly view: ClusterView;
  readonly models: UnitModels;
}

/** Models are cached by their file's text, and so these are too. */
const files = new WeakMap<PodContainer, UnitRecord>();

/**
 * Returns the records that bring a pod's containers in line with the pod, once it has `next`. A container
 * takes the pod's desired state at each request for the pod. In between, it can be stopped and started alone.
 */
export function containerChanges(
  pod: string,
  { view, models }: PodSource,
  next: PodRecords = {},
): ContainerChange[] {
  const own = next.file ?? view.units.get(pod)?.value;
  const model = own && models.get(pod, own).model;
  if (own === undefined || model?.pod === undefined || model.name.isTemplate) return [];

  const asked = next.desired ?? view.desired.get(pod)?.value;
  return model.pod.containers.flatMap((container) => {
    const { name } = container.model.name;
    const stored = view.units.get(name)?.value;
    const isOthers = stored !== undefined && podOf(stored.content)?.unit !== pod;
    if (isOthers || unreadableOfUnit(view, name) !== undefined) return [];

    const derived = files.getOrInsertComputed(container, () => derivedFile(container, model, own));
    const file = fileToWrite(derived, stored, own);
    const hasFollowed = followsPod(name, pod, view) && !isNewRequest(pod, next, view);
    const desired = hasFollowed ? undefined : followingRecord(container, asked, view);
    return file === undefined && desired === undefined ? [] : { name, file, desired };
  });
}

/** Returns the containers that are stored as a pod's, although its file `own` does not have them. */
export function formerContainers(
  pod: string,
  own: UnitRecord | undefined,
  { view, models }: PodSource,
): string[] {
  const namesIn = (model: UnitModel | undefined): string[] =>
    (model?.pod?.containers ?? []).map((container) => container.model.name.name);
  const model = own && models.get(pod, own).model;
  // A pod that this version cannot read keeps its containers.
  if (own !== undefined && model === undefined) return [];

  return namesIn(modelOf(pod, view, models))
    .filter((name) => podOf(view.units.get(name)?.value.content)?.unit === pod)
    .filter((name) => !namesIn(model).includes(name));
}

/** Returns the ID of a pod's last request. A record of an earlier release has only the state and the run. */
function requestOf({ state, run = "", request = "" }: Records["desired"]): string {
  return `${state}/${run}/${request}`;
}

function isNewRequest(pod: string, { desired }: PodRecords, view: ClusterView): boolean {
  const present = view.desired.get(pod)?.value;
  return desired !== undefined && (!present || requestOf(present) !== requestOf(desired));
}

/**
 * Tells whether a container has followed its pod's last request, so that its desired state is its own.
 * A record that was written with or after the request has followed it too.
 */
function followsPod(container: string, pod: string, view: ClusterView): boolean {
  const [own, asked] = [view.desired.get(container), view.desired.get(pod)];
  if (own === undefined || asked === undefined) return own !== undefined;
  return own.value.follows === requestOf(asked.value) || own.modRevision >= asked.modRevision;
}

/** Returns the desired record with which a container follows its pod's. */
function followingRecord(
  { model }: PodContainer,
  asked: Records["desired"] | undefined,
  view: ClusterView,
): Records["desired"] {
  const { name } = model.name;
  const state = asked?.state ?? "inactive";
  const isOptional = model.container?.pod?.startsWithPod === false;
  // A job stays launched after its single run, which a start of the pod must not repeat.
  const isOver = timedRunOf(view, name) !== undefined && staysFinished(runOf(view, name));
  const isDown = view.desired.get(name)?.value.state !== "launched" || isOver;
  const staysDown = isOptional && state === "launched" && isDown;

  // Two causes apply only to the containers that their deployment has named.
  const ofPod = decodeRun({ desired: asked, finished: undefined, hash: undefined })?.cause;
  const cause = ofPod === "resume" || ofPod === "direct" ? "deploy" : (ofPod ?? "unknown");
  const start = { id: randomUUID(), cause };
  const record = requestedRecord(view, name, staysDown ? "loaded" : state, start);
  return asked ? { ...record, follows: requestOf(asked) } : record;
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
 * Returns the records to write again for the containers that have followed a pod's last request, and lack
 * its ID. They would otherwise take the next write of the pod's record for a request.
 */
export function confirmations(
  pod: string,
  { view, models }: PodSource,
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

/** Returns the file that a container gets once its pod has the file `own`. */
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
