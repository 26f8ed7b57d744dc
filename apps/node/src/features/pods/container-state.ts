/**
 * The desired state of a pod's container. It takes the pod's at each *request* for the pod, such as a start or
 * a stop. In between, it can be stopped and started alone. Its field `follows` names the last request that it
 * has taken, because the pod's record is also written without a request, as for the report of a run.
 */
import { randomUUID } from "node:crypto";
import type { PodContainer } from "@flotilla/units";
import { modelOf } from "../../state/placement/ties.js";
import type { Records } from "../../state/records.js";
import { timedRunOf } from "../../state/runs/launch.js";
import { runOf, staysFinished } from "../../state/runs/run.js";
import { requestedRecord } from "../../state/runs/start-run.js";
import { decodeRun } from "../../state/runs/stored-run.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { unreadableOfUnit } from "../../state/view/unreadable.js";

type DesiredRecord = Records["desired"];

/**
 * Returns the record that a container needs, or undefined if it keeps its own. `nextOfPod` is the pod's
 * record, if the same transaction writes one.
 */
export function nextDesired(
  container: PodContainer,
  pod: string,
  nextOfPod: DesiredRecord | undefined,
  view: ClusterView,
): DesiredRecord | undefined {
  const storedOfPod = view.desired.get(pod)?.value;
  const isNewRequest =
    nextOfPod !== undefined &&
    (storedOfPod === undefined || requestIdOf(storedOfPod) !== requestIdOf(nextOfPod));
  if (!isNewRequest && hasTakenRequest(container.model.name.name, pod, view)) return undefined;
  return recordForRequest(container, nextOfPod ?? storedOfPod, view);
}

/**
 * Returns new records for the containers that have taken a pod's last request, but do not show that both by
 * `follows` and by their age. Without these, a later write of either record would look like a request.
 */
export function confirmations(
  pod: string,
  { view, models }: { readonly view: ClusterView; readonly models: UnitModels },
): (readonly [string, DesiredRecord])[] {
  const ofPod = view.desired.get(pod);
  if (ofPod === undefined) return [];
  const follows = requestIdOf(ofPod.value);
  return (modelOf(pod, view, models)?.pod?.containers ?? []).flatMap(({ model }) => {
    const { name } = model.name;
    const own = view.desired.get(name);
    if (!own || !hasTakenRequest(name, pod, view) || unreadableOfUnit(view, name)) return [];
    const isConfirmed = own.value.follows === follows && own.modRevision >= ofPod.modRevision;
    return isConfirmed ? [] : [[name, { ...own.value, follows }] as const];
  });
}

/** Returns the ID of a pod's last request. A record of an earlier release has only the state and the run. */
function requestIdOf({ state, run = "", request = "" }: DesiredRecord): string {
  return `${state}/${run}/${request}`;
}

/** Tells whether a container's record names its pod's last request, or was written with or after it. */
function hasTakenRequest(container: string, pod: string, view: ClusterView): boolean {
  const own = view.desired.get(container);
  const ofPod = view.desired.get(pod);
  if (own === undefined) return false;
  if (ofPod === undefined) return true;
  return own.value.follows === requestIdOf(ofPod.value) || own.modRevision >= ofPod.modRevision;
}

/** Returns the record with which a container takes the request in its pod's record. */
function recordForRequest(
  container: PodContainer,
  ofPod: DesiredRecord | undefined,
  view: ClusterView,
): DesiredRecord {
  const podState = ofPod?.state ?? "inactive";
  const state = podState === "launched" && staysDown(container, view) ? "loaded" : podState;

  // Two causes apply only to the containers that their deployment has named.
  const podCause = decodeRun({ desired: ofPod, finished: undefined, hash: undefined })?.cause;
  const cause = podCause === "resume" || podCause === "direct" ? "deploy" : (podCause ?? "unknown");
  const start = { id: randomUUID(), cause };
  const record = requestedRecord(view, container.model.name.name, state, start);
  return ofPod ? { ...record, follows: requestIdOf(ofPod) } : record;
}

/** Tells whether a start of the pod leaves a container out: it has `StartWithPod=false`, and does not run. */
function staysDown({ model }: PodContainer, view: ClusterView): boolean {
  const { name } = model.name;
  if (model.container?.pod?.startsWithPod !== false) return false;
  // A timer's job stays launched after its single run, which a start of the pod must not repeat.
  const hasRunOnce = timedRunOf(view, name) !== undefined && staysFinished(runOf(view, name));
  return view.desired.get(name)?.value.state !== "launched" || hasRunOnce;
}
