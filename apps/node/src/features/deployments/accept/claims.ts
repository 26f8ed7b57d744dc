import { isActiveDeployment } from "@flotilla/client/internal";
import {
  blockersOf,
  type ClaimSource,
  type OperationClaim,
  type ReferenceClaim,
  type Resource,
  resourcesOf,
} from "../../../state/data/claims.js";
import { OPERATIONS } from "../../../state/data/overlap.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { holderOfDeployment } from "../../data/index.js";
import type { DeploymentRecord } from "../records.js";
import { stagedDigests } from "./staged-images.js";

/**
 * Reports what active deployments are using. A deployment protects what its program needs from its
 * submission on. It excludes other operations only once its tasks may run, because its client first
 * uploads and links volumes, which are such operations.
 */
export const deploymentClaims: ClaimSource = {
  operations: (view) =>
    [...view.records.deployment].flatMap(([name, { value }]) =>
      value.phase === "running" && isGranted(value) ? operationsOf(name, value) : [],
    ),
  references: (view) =>
    [...view.records.deployment].flatMap(([name, { value }]) =>
      isActiveDeployment(value) ? referencesOf(name, value) : [],
    ),
};

/** Returns the claim that keeps a deployment's images, secrets and checkpoints from being deleted. */
function referencesOf(name: string, record: DeploymentRecord): ReferenceClaim[] {
  const needs = (record.claims?.needs ?? []) as Resource[];
  const stillNeeded = hasReadData(record)
    ? needs.filter((resource) => !resource.startsWith("checkpoint:"))
    : needs;
  const staged = resourcesOf("image", Object.values(stagedDigests(record)));
  const resources = [...new Set([...stillNeeded, ...staged])];
  if (resources.length === 0) return [];
  return [{ type: "pending", ...describe(name, record), resources }];
}

/** Tells whether a deployment's tasks may run. */
export function isGranted({ claims, tasks = [] }: DeploymentRecord): boolean {
  return claims?.granted === true || tasks.some(({ state }) => state !== "waiting");
}

/** Returns an operation that keeps the tasks of the deployment `PROJECT/ID` from beginning, if any does. */
export function blockerOf(
  view: ClusterView,
  name: string,
  record: DeploymentRecord,
): OperationClaim | undefined {
  if (record.phase !== "running" || isGranted(record)) return undefined;
  return operationsOf(name, record).flatMap((intent) => blockersOf(view, intent))[0];
}

/** Says what a deployment waits for before it changes anything, if it does. */
export function waitingFor(
  view: ClusterView,
  name: string,
  record: DeploymentRecord,
): string | undefined {
  if (record.phase !== "running") return undefined;
  const attempt = [...view.records.checkpoint.values()].find(
    ({ value }) => value.state === "taking" && value.deployment === name,
  );
  const jobs = attempt?.value.awaitedJobs ?? [];
  return jobs.length > 0 ? `${jobs.join(", ")} to finish` : blockerOf(view, name, record)?.what;
}

/** Returns the operations that the deployment `PROJECT/ID` performs, or waits to perform. */
function operationsOf(name: string, record: DeploymentRecord): OperationClaim[] {
  return (record.claims?.operations ?? [])
    .filter(({ type }) => type !== "project-copy" || !hasReadData(record))
    .map(({ type, resources }) => ({
      type: "operation",
      // A later release may have further operations.
      operation: OPERATIONS.find((known) => known === type) ?? "deployment",
      holder: holderOfDeployment(name),
      ...describe(name, record),
      resources: resources as Resource[],
    }));
}

/** Tells whether a deployment has finished reading checkpoints and other projects. */
function hasReadData({ tasks = [] }: DeploymentRecord): boolean {
  return !tasks.some(
    ({ role, state }) => role === "data" && (state === "waiting" || state === "applying"),
  );
}

function describe(
  name: string,
  { action }: DeploymentRecord,
): Pick<OperationClaim, "what" | "hint"> {
  const [project] = name.split("/");
  const compose = `flotilla compose -p ${project}`;
  return {
    what: `the ${action} of project ${project}`,
    hint: `${compose} follow waits for it, and ${compose} cancel stops it`,
  };
}
