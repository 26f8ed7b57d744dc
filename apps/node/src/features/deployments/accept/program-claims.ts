import { isOneOf } from "@flotilla/internal";
import type { UnitDefinition } from "@flotilla/units/internal";
import { resourcesOf } from "../../../state/data/claims.js";
import type { Operation } from "../../../state/data/overlap.js";
import { volumesOf } from "../../../state/placement/ties.js";
import { factsOf } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { templateOf } from "../plan/names.js";
import type { DataJob, Program } from "../plan/program.js";
import type { ProjectState } from "../plan/project-state.js";
import type { DeploymentRecord } from "../records.js";

type Claims = NonNullable<DeploymentRecord["claims"]>;

/**
 * Returns the claims to store in a deployment's record: the operations that exclude others, and the
 * resources that must not be deleted. The program's files must have their pins. Only `existing`
 * resources are claimed, which leaves out an image that machines will pull by its digest.
 */
export function claimsOfProgram(
  action: DeploymentRecord["action"],
  { files, tasks }: Program,
  state: ProjectState,
  existing: ReadonlySet<string>,
): Claims {
  const steps = tasks.flatMap((task) => task.steps);
  const jobs = steps.flatMap((step) => (step.type === "data" ? step.job : []));
  const removed = steps.flatMap((step) => (step.type === "clean-up" ? step.volumes : []));

  // Stopping or removing containers never waits for another operation, unless it deletes volumes.
  const operations: Claims["operations"] = [];
  if (!isOneOf(action, ["stop", "down", "rm"]) || removed.length > 0) {
    operations.push(claimOnOwnProject(state, files, jobs, removed));
  }

  // A copy also reads the data of its source.
  for (const job of jobs) {
    if (job.project === state.project || job.parts.length === 0) continue;
    operations.push({
      type: "project-copy" satisfies Operation,
      resources: [`project:${job.project}`, ...resourcesOf("volume", capturedVolumes(job))],
    });
  }

  const checkpoints = jobs.flatMap(({ from }) => from ?? []);
  const referenced = new Set([
    ...Object.values(files).flatMap(pinnedResources),
    ...jobs.flatMap(({ retains = [] }) => retains),
    ...resourcesOf("checkpoint", checkpoints),
  ]);
  const needs = [...referenced].filter((resource) => existing.has(withoutVersion(resource)));
  return { operations, needs };
}

/** Claims the project, its present and future units, and every volume that the program touches. */
function claimOnOwnProject(
  { project, units }: ProjectState,
  files: Program["files"],
  jobs: readonly DataJob[],
  removedVolumes: readonly string[],
): Claims["operations"][number] {
  const deployed = units.flatMap(({ model }) => model ?? []);
  const incoming = Object.values(files)
    .flatMap((definition) => factsOf(definition).model ?? [])
    .flatMap(withContainers);
  const models = [...deployed, ...incoming];
  const templates = models.map(({ name }) => templateOf(name.name));

  const ownJobs = jobs.filter((job) => job.project === project);
  const filled = jobs
    .flatMap(({ targets = [] }) => targets)
    .filter(({ inPlace }) => !inPlace)
    .map(({ name }) => name);
  const volumes = [
    ...models.flatMap(volumesOf),
    ...ownJobs.flatMap(capturedVolumes),
    ...filled,
    ...removedVolumes,
  ];

  const restoresData = ownJobs.some(({ targets }) => targets !== undefined);
  const type: Operation = restoresData ? "data-rollback" : "deployment";
  return {
    type,
    resources: [
      `project:${project}`,
      ...resourcesOf("unit", templates),
      ...resourcesOf("volume", volumes),
    ],
  };
}

/** Returns the volumes that a job captures. Its parts without an ID are host paths. */
function capturedVolumes({ parts }: DataJob): string[] {
  return parts.filter(({ id }) => id !== undefined).map(({ name }) => name);
}

/** Returns the images, secrets and config files that a definition pins. */
function pinnedResources({ pins }: UnitDefinition): string[] {
  return Object.entries(pins).flatMap(([key, value]) => {
    if (key.startsWith("image:")) return `image:${value}`;
    return key.startsWith("secret:") || key.startsWith("config:") ? [key, `${key}/${value}`] : [];
  });
}

/** Lists the images, secrets, config files and checkpoints that exist now. */
export function existingResources({ records }: ClusterView): Set<string> {
  const ready = [...records.checkpoint].flatMap(([id, { value }]) =>
    value.state === "ready" ? id : [],
  );
  return new Set([
    ...resourcesOf("image", records.image.keys()),
    ...resourcesOf("secret", records.secret.keys()),
    ...resourcesOf("config", records.config.keys()),
    ...resourcesOf("checkpoint", ready),
  ]);
}

/** Returns a resource that was deleted while the deployment was submitted, before it had its claim. */
export function missingNeed(view: ClusterView, { claims }: DeploymentRecord): string | undefined {
  const existing = existingResources(view);
  return claims?.needs.map(withoutVersion).find((resource) => !existing.has(resource));
}

function withoutVersion(resource: string): string {
  return resource.split("/")[0] ?? resource;
}
