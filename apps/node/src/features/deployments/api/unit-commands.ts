// Carries out the commands for single units that change a project.

import { randomUUID } from "node:crypto";
import { isActiveDeployment } from "@flotilla/client/internal";
import { refuseUnaccepted } from "../../../api/acceptance.js";
import type { DeployedChange, UnitChange, UnitCommand } from "../../../api/unit-changes.js";
import { NodeError } from "../../../errors.js";
import { limited } from "../../../limited.js";
import { factsOf } from "../../../state/units/definitions.js";
import { consequencesOf, type UnitResolver } from "../../../state/units/unit-resolver.js";
import { waitUntil } from "../../volumes/index.js";
import type { Deployer, Submitted } from "../accept/deployer.js";
import type { DeployerOptions } from "../accept/parts.js";
import { removalAsUp } from "../derived/removal.js";
import { storedServices, unitsOf } from "../derived/stored-services.js";
import { changeAsUp, type ProjectChange } from "../derived/unit-change.js";
import { untilWritten } from "./project-rollback.js";

/** The parts of the daemon that {@link deployUnitChange} uses. */
export interface UnitCommandOptions
  extends Pick<DeployerOptions, "view" | "models" | "ownership" | "deployments"> {
  readonly deployer: Deployer;
}

/** A request that is made from the deployed services, with the consequences that its command accepts. */
interface Derived {
  readonly request: ProjectChange["request"];
  readonly accept: readonly string[];
}

/** The wait for the project's other deployments, and then that for its own. Clients wait for 5 minutes. */
const TURN_MS = 60_000;
const END_MS = 230_000;
/** Less than the time after which a place in the queue expires. */
const RENEWAL_MS = 5_000;

/** Deploys a change once its project has no other deployment. See `DeployChange`. */
export async function deployUnitChange(
  change: UnitChange,
  command: UnitCommand,
  options: UnitCommandOptions,
): Promise<DeployedChange | undefined> {
  const project = changeAsUp(change, options)?.project;
  // The route refuses a limited caller's file that names another project.
  if (project === undefined || (command.caller.project ?? project) !== project) return undefined;

  const submitted = await submitInTurn(project, command, options, async () => {
    const derived = changeAsUp(change, options);
    if (derived?.project !== project) return undefined;
    const accept = await acceptedBy(change, derived, command, options);
    return { request: derived.request, accept };
  });
  if (submitted === undefined) return undefined;

  const steps = submitted.program.tasks.flatMap((task) => task.steps);
  const hasRollout = steps.some(({ type }) => type === "rollout");
  const signal = limited(command.signal, END_MS);
  // The client follows a rollout itself, but reads a replaced unit at once.
  const isFollowed = change.type === "rollout" && hasRollout;
  if (isFollowed) await untilWritten(submitted, signal, options);
  else await untilEnded(submitted, signal, options);
  return { warnings: submitted.stored.record.warnings, hasRollout };
}

/**
 * Removes units of a project in one deployment, so that one rollback restores them all. Resolves to those
 * that are gone. It leaves the units of others, and those whose removal changes no revision.
 */
export async function deployRemovals(
  project: string,
  units: readonly string[],
  command: UnitCommand,
  options: UnitCommandOptions & { readonly resolvers: readonly UnitResolver[] },
): Promise<string[]> {
  const { view, ownership, resolvers } = options;
  const { accept = [] } = command;
  let own: string[] = [];
  const submitted = await submitInTurn(project, command, options, async () => {
    if (ownership.project(project)?.revision === undefined) return undefined;
    const services = storedServices(project, options).filter(
      ({ group }) => !factsOf(group.definition).isScaled,
    );
    const deployed = new Set(services.flatMap(unitsOf));
    own = units.filter((unit) => deployed.has(unit) && view.units.has(unit));

    const files = own.map((name) => ({ name, content: "" }));
    refuseUnaccepted(consequencesOf(resolvers, files), { accept });
    const request = removalAsUp(own, services, options);
    return request && { request, accept };
  });
  if (submitted === undefined) return [];

  await untilEnded(submitted, limited(command.signal, END_MS), options);
  return own.filter((unit) => !view.units.has(unit));
}

/**
 * Submits the request that `derive` makes from the deployed services, and calls that again after each wait.
 * Resolves to undefined if the deployments ahead have left nothing to deploy.
 */
async function submitInTurn(
  project: string,
  command: UnitCommand,
  options: UnitCommandOptions,
  derive: () => Promise<Derived | undefined>,
): Promise<Submitted | undefined> {
  const { view, deployments } = options;
  const id = randomUUID();
  const turnDeadline = limited(command.signal, TURN_MS);
  const isNext = (): boolean =>
    !deployments.list(project).some(({ record }) => isActiveDeployment(record)) &&
    (deployments.queue.list(project)[0] ?? id) === id;

  try {
    for (;;) {
      // The request is derived from the revision that the last deployment has left.
      const after = deployments.list(project).at(-1)?.id ?? "";
      try {
        const derived = await derive();
        if (derived === undefined) return undefined;
        return await options.deployer.submit(project, id, { ...derived, after }, command.caller);
      } catch (error) {
        const isBusy = NodeError.is(error) && error.code === "deployment-in-progress";
        if (!isBusy || turnDeadline.aborted) throw error;
      }
      await deployments.queue.join(project, id, 0);
      await waitUntil(view, limited(turnDeadline, RENEWAL_MS), isNext).catch(() => undefined);
    }
  } finally {
    if (deployments.queue.list(project).includes(id)) await deployments.queue.leave(project, id);
  }
}

/** The way back to a unit's earlier version must stay open, so it accepts all that follows from it. */
async function acceptedBy(
  change: UnitChange,
  { project, request }: ProjectChange,
  { caller, accept = [] }: UnitCommand,
  { deployer }: UnitCommandOptions,
): Promise<readonly string[]> {
  if (change.type !== "rollout" || !change.isRestored) return accept;
  const { consequences = [] } = await deployer.plan(project, request, caller);
  return consequences.map(({ name }) => name);
}

/** Waits for the end of a deployment. Throws NodeError unless it has succeeded. */
async function untilEnded(
  { stored: { project, id } }: Submitted,
  signal: AbortSignal,
  { view, deployments }: UnitCommandOptions,
): Promise<void> {
  const hasEnded = (): boolean => deployments.find(project, id)?.record.phase !== "running";
  await waitUntil(view, signal, hasEnded).catch(() => undefined);

  const { phase, failure } = deployments.get(project, id).record;
  if (phase === "done") return;
  const message = failure?.message ?? `the deployment of project ${project} is ${phase}`;
  const hint = failure?.hint ?? `flotilla compose -p ${project} follow shows its progress`;
  throw new NodeError("project-conflict", message, { hint });
}
