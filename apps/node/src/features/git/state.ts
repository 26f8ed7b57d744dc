// Derives the state of a followed project from its record and its deployments.
import type { GitFollow, GitObstacle, GitState } from "@flotilla/client";
import type { Records } from "../../state/records.js";
import type { ClusterView, Versioned } from "../../state/view/cluster-view.js";
import { BUMP_REVISION } from "../../store/restore-store.js";
import type { FollowRecord } from "./records.js";

/** The author of followed deployments. The name of a token or certificate is always in quotes. */
export const AUTHOR = "Git";

type Deployment = Records["deployment"];

/** Lists the deployments of a project that began after a store revision, oldest first. */
export function deploymentsSince(
  view: ClusterView,
  project: string,
  revision: number,
): Deployment[] {
  return [...view.records.deployment]
    .filter(
      ([name, { createRevision }]) => name.startsWith(`${project}/`) && createRevision > revision,
    )
    .map(([, stored]) => stored)
    .sort((a, b) => a.createRevision - b.createRevision)
    .map(({ value }) => value);
}

/** Returns the obstacle of a paused project. */
export function pauseFor(project: string, reason: string, cause: string): GitObstacle {
  const hint = `flotilla git resume ${project} deploys the newest commit`;
  return { reason, message: `following is paused, because ${cause}`, hint };
}

/** Returns a record with the pause that a restore or a manual change calls for, even if that is not stored yet. */
export function withDuePause(
  view: ClusterView,
  project: string,
  { value, modRevision }: Versioned<FollowRecord>,
): FollowRecord {
  if (value.paused !== undefined) return value;
  // Every kind of restore skips revisions. The original cluster may still be running.
  if (view.revision - modRevision >= BUMP_REVISION) {
    return { ...value, paused: pauseFor(project, "restored", "the cluster was restored") };
  }
  const manual = deploymentsSince(view, project, value.since).find(isManualChange);
  return manual ? { ...value, paused: manualPause(project, manual) } : value;
}

/** Returns the record's `stopped` after the deployments that still exist. One that it includes already changes nothing. */
export function stoppedServices(
  view: ClusterView,
  project: string,
  { since, stopped = [] }: FollowRecord,
): string[] {
  const services = new Set(stopped);
  for (const { action, tasks = [] } of deploymentsSince(view, project, since)) {
    for (const { service, isOneOff } of tasks) {
      if (action === "stop" && !isOneOff) services.add(service);
      if (action === "start" || action === "restart") services.delete(service);
    }
  }
  return [...services].sort();
}

/** Returns a pause if users have stopped services, or are about to. The deployment of a commit would start them. */
export function pauseForStop(
  view: ClusterView,
  project: string,
  record: FollowRecord,
): GitObstacle | undefined {
  const waiting = deploymentsSince(view, project, record.since).find(
    ({ action, phase }) => action === "stop" && phase === "preparing",
  );
  if (waiting) return manualPause(project, waiting);
  const services = stoppedServices(view, project, record).join(", ");
  return services
    ? pauseFor(project, "manual-change", `a user has stopped ${services}`)
    : undefined;
}

function manualPause(project: string, { action, author }: Deployment): GitObstacle {
  const pause = pauseFor(project, "manual-change", `${author} has run ${action}`);
  if (action !== "rollback") return pause;
  return { ...pause, hint: `revert the faulty commit first, because ${pause.hint}` };
}

/** A deployment without tasks has changed nothing. Scaling and new images leave the project's files as they are. */
function isManualChange(deployment: Deployment): boolean {
  const { action, author, tasks, undoes, isUnattended, keepsFiles } = deployment;
  if (tasks === undefined || author === AUTHOR || undoes || isUnattended) return false;
  return action === "up" ? !keepsFiles : ["rollback", "down", "rm"].includes(action);
}

/** Returns a record's state. `deploying` also means that a run is due. */
export function stateOf(record: FollowRecord): GitState {
  const { paused, asked, answered, unreachable, newest, running, outcome } = record;
  if (paused !== undefined) return "paused";
  if (running !== undefined) return "deploying";
  if (asked > answered) return "pending";
  if (unreachable !== undefined) return "unreachable";
  if (newest === undefined) return "pending";
  return outcome?.commit === newest.id ? outcome.state : "deploying";
}

/** Returns the part of a record that the API shows. */
export function describeFollow(project: string, record: FollowRecord): GitFollow {
  const { url, branch, directory, intervalMs, access, deployKey, hostKey } = record;
  const { hasToken, variables, deployed, newest, file, isFolder } = record;
  const state = stateOf(record);
  const obstacles: Partial<Record<GitState, GitObstacle | undefined>> = {
    paused: record.paused,
    unreachable: record.unreachable?.obstacle,
    waiting: record.outcome?.obstacle,
    failed: record.outcome?.obstacle,
  };
  const obstacle = obstacles[state];
  return {
    project,
    url,
    ...(branch && { branch }),
    directory,
    intervalMs,
    access,
    ...(deployKey && isSsh(url) && { deployKey }),
    ...(hostKey && { hostKey }),
    hasToken,
    variables,
    state,
    ...(obstacle && { obstacle }),
    ...(deployed && { deployed }),
    ...(newest && { newest }),
    ...(file && { file }),
    ...(isFolder && { isFolder }),
  };
}

/** Tells whether a valid URL is one for SSH. */
export function isSsh(url: string): boolean {
  return !url.startsWith("https://");
}
