/** Chooses the action for one service of an `up` or a rollback. */

import type { ServicePlan } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { composeKeysText } from "@flotilla/internal/compose";
import { renderDefinition } from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import { hashOf } from "../../../state/units/definitions.js";
import { changedKeys, hasNewImage, isSubmittedAlike, REGROUPED } from "./changed-keys.js";
import { describeSameContainers, whyNotInPlace } from "./in-place.js";
import type { ProjectUnit } from "./project-reader.js";
import { hasStatus, isDown, type ProjectState } from "./project-state.js";
import { idleStateOf, type Wanted } from "./wanted.js";

/** The facts about a service that do not follow from its units. */
export interface Circumstances {
  /** One of the services in its `restartsAfter` is restarted or recreated. */
  readonly restart: boolean;
  /** Its containers are removed first, because it joins or leaves a pod. */
  readonly isRegrouped: boolean;
  /** Services in its pod that may stay down. */
  readonly inactive: readonly string[];
  /** The deployment does not wait for the end of its update. */
  readonly isUnawaited?: boolean;
}

/** The existing units that a service continues to have. */
interface Deployed {
  /** A global service's only unit is both its template and its replica. */
  readonly template: ProjectUnit | undefined;
  readonly replicas: readonly ProjectUnit[];
}

/** Takes the place of the changed keys of a service that is recreated without any. */
export const FORCED = "--force-recreate";

/**
 * Compares a wanted service with the units that it has. The action says what happens to its containers, so
 * it can be `none` although the file changes `inPlace`.
 */
export function compareService(
  wanted: Wanted,
  state: ProjectState,
  circumstances: Circumstances,
): ServicePlan {
  const { timer } = wanted;
  const units = state.units
    .filter(({ service, pod }) => service === wanted.service && pod === undefined)
    .filter(({ role }) => !isOneOf(role, ["extra", "one-off"]));
  if (timer === undefined) return compareUnits(wanted, units, state, circumstances);

  // Only its timer starts a scheduled job, so nothing is started, restarted or rolled out.
  const storedTimer = units.find(({ name }) => name === timer.unit);
  const jobUnits = units.filter((unit) => unit !== storedTimer);
  const jobPlan = compareUnits(wanted, jobUnits, state, { ...circumstances, restart: false });
  const plan = { ...jobPlan, start: [] };
  if (plan.action === "update") return { ...plan, action: "replace" };
  if (!isOneOf(plan.action, ["start", "none"])) return plan;

  const isTimerCurrent =
    storedTimer !== undefined &&
    (storedTimer.desired === "launched" || wanted.desired !== undefined) &&
    isSubmittedAlike(storedTimer.definition, timer.definition);
  return { ...plan, action: isTimerCurrent ? "none" : "schedule" };
}

function compareUnits(
  wanted: Wanted,
  units: readonly ProjectUnit[],
  state: ProjectState,
  { restart, isRegrouped, inactive, isUnawaited }: Circumstances,
): ServicePlan {
  const { service, instances } = wanted;
  const template = units.find(({ name }) => name === wanted.unit);
  const replicas = units.filter(({ name }) => instances.includes(name));
  const deployed = { template, replicas };

  // Find the replicas to add, to start and to remove.
  const existing = namesOf(replicas);
  const add = instances.filter((name) => !existing.includes(name));
  const start = namesOf(replicas.filter((replica) => needsStart(replica, wanted, inactive, state)));
  const remove = namesOf(units.filter((unit) => unit !== template && !replicas.includes(unit)));
  const plan = { service, changed: [], instances, add, start, remove, replace: [] };

  // Without any of the wanted units, the service is new, or had other units so far.
  if (template === undefined && replicas.length === 0) {
    if (isRegrouped) return { ...plan, changed: [REGROUPED], action: "replace" };
    if (remove.length > 0) return { ...plan, changed: ["its mode"], action: "replace" };
    return { ...plan, action: "create" };
  }

  const isUnderWay = isUnawaited && isRollingOut(wanted, state);
  const changed = isUnderWay ? [] : reasonsForNewFile(wanted, deployed, state);
  const mustRestart = restart && replicas.length > start.length;
  const keepingContainers = {
    ...plan,
    changed,
    action: actionWithoutRecreation(plan, mustRestart),
  };
  if (changed.length === 0) return keepingContainers;

  // A new file recreates the containers, unless it only changes how they are managed.
  const recreating = { ...plan, changed, ...planRecreation(wanted, deployed, state) };
  if (template === undefined || state.inPlace === undefined) return recreating;
  if (!hasWantedContainers(wanted, template, replicas, state)) return recreating;

  const recreateReason = whyNotInPlace(template, wanted, state.inPlace);
  if (recreateReason !== undefined) return { ...recreating, recreateReason };
  return { ...keepingContainers, inPlace: true };
}

/** Tells whether an update in progress gives the service its wanted file. */
function isRollingOut(wanted: Wanted, state: ProjectState): boolean {
  const incoming = state.incomingFile(wanted.unit);
  if (incoming === undefined || wanted.recreate === "always") return false;
  return changedKeys(wanted, incoming, state).length === 0;
}

/** Tells whether an existing replica must be started, or a container in it if it is a pod. */
function needsStart(
  replica: ProjectUnit,
  wanted: Wanted,
  inactive: readonly string[],
  state: ProjectState,
): boolean {
  // The states are given, as by a checkpoint, which knows the containers that ran with its data.
  if (wanted.desired !== undefined) return false;
  if (wanted.stopped.includes(replica.name)) return false;
  if (wanted.onDemand) return replica.desired === "inactive" && idleStateOf(wanted) === "loaded";

  const activeMembers = state.units
    .filter(({ pod, service }) => pod === replica.name && !inactive.includes(service))
    .filter(({ name }) => !wanted.stopped.includes(name));
  const runsAgain = wanted.rerun === true && hasStatus(replica, "completed");
  return isDown(replica) || activeMembers.some(isDown) || runsAgain;
}

/**
 * Returns the changed keys, or another reason to write the service's file. It is empty if the file stays.
 * Throws NodeError if `--no-recreate` would leave replicas with different files.
 */
function reasonsForNewFile(wanted: Wanted, deployed: Deployed, state: ProjectState): string[] {
  const { template, replicas } = deployed;
  const stored = (template ?? replicas[0])?.definition;
  const keys = stored ? changedKeys(wanted, stored, state) : [];

  if (wanted.recreate === "never") {
    const addsReplicas = wanted.instances.some((name) => !namesOf(replicas).includes(name));
    if (!addsReplicas || keys.length === 0) return [];
    if (replicas.length === 0) return keys;

    const message = `cannot add replicas of ${wanted.service} without recreating the others: it has changed (${composeKeysText(keys)})`;
    throw new NodeError("project-conflict", message, {
      hint: "leave out --no-recreate; deploy.update_config.order: start-first updates it without downtime",
    });
  }
  if (keys.length > 0) return keys;

  // The template is current, but an update may have stopped halfway, or still be running.
  const incoming = state.incomingFile(wanted.unit);
  const templateText = template && renderDefinition(template.definition);
  const hasOtherVersion = replicas.some(
    ({ definition }) => renderDefinition(definition) !== templateText,
  );
  const getsOtherVersion =
    incoming !== undefined && changedKeys(wanted, incoming, state).length > 0;
  if (hasOtherVersion || getsOtherVersion) return ["its containers run another version"];

  return wanted.recreate === "always" ? [FORCED] : [];
}

/** Tells whether all replicas already are the containers that the wanted file describes. */
function hasWantedContainers(
  wanted: Wanted,
  template: ProjectUnit,
  replicas: readonly ProjectUnit[],
  state: ProjectState,
): boolean {
  const isUpdating = state.incomingFile(wanted.unit) !== undefined;
  if (wanted.recreate === "always" || isUpdating) return false;

  // A failed update can leave a global service with different files on its machines.
  const onMachines = template.global ? template.containers : [];
  const machineStates = onMachines.flatMap((container) => container.state ?? []);
  const templateHash = hashOf(template.definition);
  const isUniform = [template, ...replicas, ...machineStates].every(
    ({ hash }) => hash === templateHash,
  );

  return (
    isUniform &&
    !hasNewImage(wanted, template.definition, state) &&
    describeSameContainers(template, wanted)
  );
}

function actionWithoutRecreation(
  { add, remove, start }: Pick<ServicePlan, "add" | "remove" | "start">,
  mustRestart: boolean,
): ServicePlan["action"] {
  if (mustRestart) return "restart";
  if (add.length + remove.length > 0) return "scale";
  return start.length > 0 ? "start" : "none";
}

/** Chooses the replicas to recreate, and between a rolling `update` and a `replace` of all at once. */
function planRecreation(
  wanted: Wanted,
  { template, replicas }: Deployed,
  state: ProjectState,
): Pick<ServicePlan, "action" | "replace"> {
  // An update that stopped halfway has given some replicas the file already.
  const needsFile = ({ definition }: ProjectUnit): boolean =>
    wanted.recreate === "always" ||
    (!wanted.isRestored && definition.recreatedBy !== undefined) ||
    changedKeys(wanted, definition, state).length > 0;
  const replace = namesOf(replicas.filter(needsFile));

  // Only a rollout can return to a version that works, or revert a hanging rollout for a rollback.
  const hasWorkingVersion =
    template !== undefined && replicas.some((replica) => isWorking(replica, state));
  const revertsRollout = wanted.isRestored && state.incomingFile(wanted.unit) !== undefined;
  // A rollout leaves the desired state alone, which a timer may change at any time.
  const keepsState = wanted.onDemand === true && replicas.length > 0;
  const isRollout = hasWorkingVersion || revertsRollout || keepsState;
  return { replace, action: isRollout ? "update" : "replace" };
}

/** Tells whether a replica runs, is starting, has completed, or is down only for a dependency. */
function isWorking(replica: ProjectUnit, state: ProjectState): boolean {
  if (isDownForDependency(replica)) return true;
  if (!hasStatus(replica, "running", "healthy", "completed", "starting")) return false;
  if (replica.role !== "pod") return true;

  // A pod's own process keeps running while its containers are stopped.
  return state.units.some((unit) => unit.pod === replica.name && !isDown(unit));
}

/** Tells whether a folder's service has stopped with a dependency, or waits for one in a restart. */
function isDownForDependency({ folder, role, containers }: ProjectUnit): boolean {
  if (!folder || role !== "container") return false;
  return containers.some(({ status, state }) => status === "exited" && state?.wasStopped === true);
}

function namesOf(units: readonly ProjectUnit[]): string[] {
  return units.map(({ name }) => name);
}
